#include "apps/troupectl/bounded_input.hpp"

#include "apps/troupectl/command_line/exit.hpp"

#include <algorithm>

namespace troupe::ctl {

// An escape such as \x00 takes four bytes for one of the request.
bounded_input::bounded_input(std::istream& in, long max_request_bytes)
    : in_{&in},
      max_mib_{static_cast<std::size_t>(4 * std::max(2L, ((max_request_bytes - 1) >> 20) + 1))} {}

bool bounded_input::read_until(std::string& text, int delimiter) {
  constexpr int end = std::char_traits<char>::eof();
  text.clear();
  const std::istream::sentry flushes_prompts{*in_, true};
  int byte = flushes_prompts ? in_->rdbuf()->sbumpc() : end;
  for (; byte != end && byte != delimiter; byte = in_->rdbuf()->sbumpc()) {
    if (++bytes_ > max_mib_ << 20)
      throw command_failed(exit_invalid_input, "standard input is longer than "
                                                 + std::to_string(max_mib_)
                                                 + " MiB, four times --max-request-bytes");
    text += static_cast<char>(byte);
  }
  return byte != end;
}

} // namespace troupe::ctl
