#include "actors/admission/output_budget.hpp"

#include <algorithm>

namespace troupe {

std::optional<output_charge> output_budget::try_charge(std::size_t bytes, output_priority priority,
                                                       const void* buffer) {
  return make_charge(bytes, priority, buffer, false);
}

std::optional<output_charge> output_budget::try_charge_client(std::uint64_t client,
                                                              std::size_t bytes,
                                                              output_priority priority) {
  auto result = try_charge(bytes, priority);
  if (result)
    result->attribute_to(client);
  return result;
}

output_charge output_budget::charge(std::size_t bytes, const void* buffer) {
  return *make_charge(bytes, output_priority::large_read, buffer, true);
}

bool output_budget::has_room(std::size_t bytes, output_priority priority) {
  if (is_oversized(bytes) ? slot_ == 0 || used() + bytes <= ceiling(bytes, priority)
                          : bytes <= room(priority))
    return true;
  record_shortage(bytes);
  return false;
}

bool output_budget::is_overflow_full() const {
  return overflow() > std::max(std::size_t{1} << 30, 2 * limit_);
}

std::size_t output_budget::room(output_priority priority) const {
  return ceiling(priority) - std::min(ceiling(priority), used());
}

std::optional<output_charge> output_budget::make_charge(std::size_t bytes, output_priority priority,
                                                        const void* buffer, bool force) {
  const bool shared = buffer != nullptr && bytes >= min_shared_bytes;
  output_charge result;
  result.bytes_ = shared ? reference_bytes : bytes;
  result.charged_to_ = acquire(result.bytes_, priority, force);
  if (result.charged_to_ == pool::none)
    return std::nullopt;
  result.budget_ = this;
  if (!shared)
    return result;
  const std::lock_guard lock{mutex_};
  const auto [entry, is_new] =
    buffers_.try_emplace({reinterpret_cast<std::uintptr_t>(buffer), bytes});
  if (is_new)
    entry->second.charged_to = acquire(bytes, priority, force);
  if (entry->second.charged_to == pool::none) {
    buffers_.erase(entry);
    return std::nullopt;
  }
  ++entry->second.holders;
  result.buffer_ = &*entry;
  return result;
}

output_budget::pool output_budget::acquire(std::size_t bytes, output_priority priority,
                                           bool force) {
  std::size_t vacant = 0;
  if (is_oversized(bytes) && slot_.compare_exchange_strong(vacant, bytes))
    return pool::slot;
  for (auto before = used(); before + bytes <= ceiling(bytes, priority);)
    if (used_.compare_exchange_weak(before, before + bytes, std::memory_order_relaxed))
      return pool::regular;
  if (!force) {
    record_shortage(bytes);
    return pool::none;
  }
  (is_oversized(bytes) ? overflow_ : used_).fetch_add(bytes, std::memory_order_relaxed);
  return is_oversized(bytes) ? pool::overflow : pool::regular;
}

void output_budget::release(std::size_t bytes, pool from) {
  auto& count = from == pool::slot ? slot_ : from == pool::overflow ? overflow_ : used_;
  count.fetch_sub(bytes, std::memory_order_relaxed);
}

void output_budget::record_shortage(std::size_t bytes) {
  ++(is_oversized(bytes) ? oversized_shortages_ : shortages_);
}

std::size_t output_budget::ceiling(output_priority priority) const {
  return limit_ / 16 * static_cast<std::size_t>(priority);
}

std::size_t output_budget::ceiling(std::size_t bytes, output_priority priority) const {
  return is_oversized(bytes) ? limit_ / 2 : ceiling(priority);
}

bool output_budget::is_oversized(std::size_t bytes) const {
  return bytes > limit_ / 8;
}

std::size_t output_charge::bytes() const {
  if (!buffer_)
    return bytes_;
  const std::lock_guard lock{budget_->mutex_};
  return bytes_ + buffer_->first.second / buffer_->second.holders;
}

bool output_charge::is_oversized() const {
  return pool() == output_budget::pool::slot || is_overflow();
}

bool output_charge::is_overflow() const {
  return pool() == output_budget::pool::overflow;
}

output_budget::pool output_charge::pool() const {
  return buffer_ ? buffer_->second.charged_to : charged_to_;
}

void output_charge::attribute_to(std::uint64_t client) {
  client_ = static_cast<int>(client % budget_->by_client_.size());
  budget_->by_client_[client_].fetch_add(bytes_, std::memory_order_relaxed);
}

bool output_charge::merge(output_charge& other) {
  if (buffer_ || other.buffer_ || is_oversized() || other.is_oversized() || client_ >= 0
      || other.client_ >= 0)
    return false;
  if (other.budget_ != nullptr)
    budget_ = std::exchange(other.budget_, nullptr);
  bytes_ += std::exchange(other.bytes_, 0);
  return true;
}

void output_charge::swap(output_charge& other) noexcept {
  std::swap(budget_, other.budget_);
  std::swap(bytes_, other.bytes_);
  std::swap(charged_to_, other.charged_to_);
  std::swap(client_, other.client_);
  std::swap(buffer_, other.buffer_);
}

void output_charge::release() {
  budget_->release(bytes_, charged_to_);
  if (client_ >= 0)
    budget_->by_client_[client_].fetch_sub(bytes_, std::memory_order_relaxed);
  if (!buffer_)
    return;
  const std::lock_guard lock{budget_->mutex_};
  if (--buffer_->second.holders > 0)
    return;
  const auto key = buffer_->first;
  budget_->release(key.second, buffer_->second.charged_to);
  budget_->buffers_.erase(key);
}

output_shortage shortage_monitor::poll(const output_budget& budget) {
  const auto regular = budget.shortages_.load();
  const auto oversized = budget.oversized_shortages_.load();
  return {.regular = std::exchange(regular_, regular) != regular || budget.used() > budget.limit(),
          .oversized = std::exchange(oversized_, oversized) != oversized || budget.overflow() > 0};
}

} // namespace troupe
