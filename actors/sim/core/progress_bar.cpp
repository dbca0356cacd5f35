#include "actors/sim/core/progress_bar.hpp"

#include <algorithm>
#include <cstdio>
#include <fmt/format.h>
#include <unistd.h>

namespace troupe::sim {

progress_bar::progress_bar() : visible_{isatty(STDERR_FILENO) == 1} {}

progress_bar::~progress_bar() {
  if (visible_)
    std::fputs("\r\x1b[K", stderr);
}

void progress_bar::show(const std::string& text) {
  if (!visible_ || clock::now() < next_draw_)
    return;
  next_draw_ = clock::now() + std::chrono::milliseconds{100};
  std::fprintf(stderr, "\r\x1b[K%s", text.c_str());
  std::fflush(stderr);
}

void progress_bar::show(std::uint64_t done, std::uint64_t total) {
  if (visible_)
    show(progress_line(done, total, std::chrono::duration<double>{clock::now() - begin_}.count()));
}

std::string progress_line(std::uint64_t done, std::uint64_t total, double seconds) {
  constexpr std::uint64_t width = 30;
  const auto whole = std::max<std::uint64_t>(total, 1);
  const auto share = std::min(done, whole);
  return fmt::format("[{:<{}}] {:3} %  {} of {}  {:.1f}/s", std::string(share * width / whole, '#'),
                     width, share * 100 / whole, done, total,
                     seconds > 0 ? static_cast<double>(done) / seconds : 0.0);
}

} // namespace troupe::sim
