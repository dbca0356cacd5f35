#include "actors/cli/progress_bar.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <iostream>
#include <unistd.h>

namespace troupe::cli {

namespace {

/// Maps `done` of `total` to the range from 0 to `scale`.
std::uint64_t scaled_share(std::uint64_t done, std::uint64_t total, std::uint64_t scale) {
  const auto whole = std::max<std::uint64_t>(total, 1);
  return std::min(done, whole) * scale / whole;
}

} // namespace

progress_bar::progress_bar() : progress_bar{std::cerr, isatty(STDERR_FILENO) == 1} {}

progress_bar::~progress_bar() {
  hide();
}

bool progress_bar::due() const {
  return visible_ && clock::now() >= next_draw_;
}

double progress_bar::seconds() const {
  return std::chrono::duration<double>{clock::now() - begin_}.count();
}

void progress_bar::show(const std::string& text) {
  if (!due())
    return;
  next_draw_ = clock::now() + std::chrono::milliseconds{100};
  drawn_ = true;
  out_ << "\r" + text + "\x1b[K" << std::flush;
}

void progress_bar::show(std::uint64_t done, std::uint64_t total) {
  if (due())
    show(progress_line(done, total, seconds()));
}

void progress_bar::hide() {
  if (drawn_)
    out_ << "\r\x1b[K" << std::flush;
  drawn_ = false;
}

std::string filled_bar(std::uint64_t done, std::uint64_t total, std::uint64_t width, char fill) {
  return fmt::format("[{:<{}}]", std::string(scaled_share(done, total, width), fill), width);
}

std::string progress_line(std::uint64_t done, std::uint64_t total, double seconds,
                          int rate_decimals) {
  return fmt::format("{} {:3} %  {} of {}  {:.{}f}/s", filled_bar(done, total, 30, '#'),
                     scaled_share(done, total, 100), done, total,
                     seconds > 0 ? static_cast<double>(done) / seconds : 0.0, rate_decimals);
}

} // namespace troupe::cli
