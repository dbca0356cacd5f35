#include "actors/edge/http1/request_head.hpp"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <cctype>

namespace troupe {

namespace {

bool is_field(std::string_view line, boost::beast::string_view name) {
  const auto field = line.substr(0, line.find(':'));
  return boost::beast::iequals({field.data(), field.size()}, name);
}

void lower_minor_version(std::string& request_line) {
  auto& minor = request_line.back();
  if (minor > '1' && minor <= '9'
      && std::string_view{request_line.data(), request_line.size() - 1}.ends_with(" HTTP/1."))
    minor = '1';
}

/// Makes a list of tokens of a value such as "keep alive", which Go's server ignores.
void separate_tokens(std::string& field) {
  const auto value = field.find_first_not_of(": \t", field.find(':'));
  for (auto i = value; i < field.size(); ++i)
    if (const auto c = static_cast<unsigned char>(field[i]);
        std::isprint(c) != 0 && std::isalnum(c) == 0 && c != '-')
      field[i] = ',';
}

} // namespace

std::size_t request_head::read(std::string_view input) {
  std::size_t used = 0;
  while (state_ == state::incomplete && used < input.size()) {
    const auto end = input.find('\n', used);
    const bool ends_line = end != std::string_view::npos;
    const auto piece = input.substr(used, end - used);
    const auto size = piece.size() + (ends_line ? 1 : 0);
    used += size;
    if (size > bytes_left_) {
      state_ = state::too_large;
    } else if (!has_request_line_ && std::ranges::any_of(piece, [](unsigned char c) {
                 return c < ' ' && c != '\r';
               })) {
      state_ = state::malformed; // a binary protocol, which may never send a line end
    } else {
      bytes_left_ -= size;
      line_.append(piece);
      if (ends_line)
        finish_line();
    }
  }
  return used;
}

void request_head::finish_line() {
  const bool crlf = line_.ends_with('\r');
  if (crlf)
    line_.pop_back();
  if (!has_request_line_) {
    if (line_.empty())
      return;
    has_request_line_ = true;
    uses_crlf_ = crlf;
    lower_minor_version(line_);
  } else if (line_.empty()) {
    state_ = state::complete;
  } else {
    check_field();
  }
  ambiguous_ = ambiguous_ || crlf != uses_crlf_;
  lines_.append(line_).append("\r\n");
  line_.clear();
}

void request_head::check_field() {
  if (line_.front() == ' ' || line_.front() == '\t')
    ambiguous_ = true;
  else
    in_framing_field_ = is_field(line_, "content-length") || is_field(line_, "transfer-encoding");
  if (ambiguous_ && in_framing_field_)
    state_ = state::malformed;
  if (is_field(line_, "connection") || is_field(line_, "proxy-connection"))
    separate_tokens(line_);
}

} // namespace troupe
