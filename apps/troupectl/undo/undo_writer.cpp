#include "apps/troupectl/undo/undo_writer.hpp"

#include "actors/grpc/status_table.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <chrono>
#include <thread>

namespace troupe::ctl {

bool undo_writer::skip_if_lease_ended(const undo_step& step) {
  constexpr std::size_t max_cached_leases = 100'000;
  const auto lease = step.kv().lease();
  if (lease == 0)
    return false;
  if (!lease_ended_.contains(lease)) {
    if (lease_ended_.size() == max_cached_leases)
      lease_ended_.clear();
    pb::LeaseTimeToLiveRequest request;
    request.set_id(lease);
    lease_ended_[lease] = cluster_.call(request).ttl() < 0;
  }
  if (lease_ended_[lease])
    on_skip_(step, "its lease " + go::hex(lease, 16) + " has ended");
  return lease_ended_[lease];
}

void undo_writer::write(std::vector<undo_step> steps) {
  for (int retries = waits_for_quota ? 30 : 0; !steps.empty();) {
    try {
      attempt(steps);
    } catch (const call_failed& error) {
      if (error.cause != errc::no_space || retries-- == 0)
        throw;
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
    }
  }
}

void undo_writer::attempt(std::vector<undo_step>& steps) {
  try {
    const auto response = cluster_.call(guarded_transaction(steps));
    if (!response.succeeded())
      return drop_changed(steps, response);
    done_count += std::ssize(steps);
    steps.clear();
  } catch (const call_failed& error) {
    // `cause` would include the client's own limit, which the user can lift.
    if (const auto refusal = errc_of(error.message);
        steps.size() == 1
        && (refusal == errc::request_too_large || refusal == errc::message_too_large)) {
      fail(steps.front(), "with its guard, it exceeds the server's --max-request-bytes");
      return steps.clear();
    }
    lease_ended_.clear();
    if (error.cause != errc::lease_not_found
        || std::erase_if(steps, [&](const auto& step) { return skip_if_lease_ended(step); }) == 0)
      throw;
  }
}

void undo_writer::drop_changed(std::vector<undo_step>& steps, const pb::TxnResponse& response) {
  if (response.responses_size() != std::ssize(steps))
    throw command_failed(exit_error, "the server sent an incomplete response to a transaction");
  std::vector<undo_step> unchanged;
  for (int index = 0; auto& step : steps) {
    const auto& current = response.responses(index++).response_range();
    if ((current.kvs().empty() ? 0 : current.kvs(0).mod_revision()) == step.kv().mod_revision())
      unchanged.push_back(std::move(step));
    else if (is_done(step, current))
      ++done_count;
    else
      fail(step, "it has changed since the preview");
  }
  if (unchanged.size() == steps.size())
    throw command_failed(exit_error, "the server rejected a transaction whose comparisons hold");
  steps = std::move(unchanged);
}

void undo_writer::fail(const undo_step& step, std::string_view reason) {
  on_skip_(step, reason);
  ++failed_count;
}

} // namespace troupe::ctl
