#include "actors/edge/http1/http1_parser.hpp"

#include "actors/grpc/url_text.hpp"
#include "actors/net/port/url_parts.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/string.hpp>

namespace troupe {

namespace http = boost::beast::http;

namespace {

bool has_bare_lf(std::string_view text, std::size_t from) {
  for (auto at = text.find('\n', from); at != std::string_view::npos; at = text.find('\n', at + 1))
    if (at == 0 || text[at - 1] != '\r')
      return true;
  return false;
}

} // namespace

http1_parser::http1_parser(const connection_limits& limits)
    : head_(limits.max_header_bytes), max_fields_(limits.max_header_fields) {
  header_limit(static_cast<std::uint32_t>(limits.max_header_bytes));
  body_limit(limits.max_http_body_bytes);
}

http1_parser::refusal http1_parser::feed(std::string& input) {
  auto error = is_header_done() ? error_code{} : feed_head(input);
  if (!error && is_header_done())
    error = feed_body(input);
  if (!error || error == http::error::need_more)
    return {};
  if (error == http::error::header_limit)
    return {431};
  if (error == http::error::body_limit)
    return {413};
  if (error == http::error::bad_version)
    return {505};
  return {400, lacks_host_ ? "missing required Host header" : ""};
}

http1_parser::error_code http1_parser::feed_head(std::string& input) {
  using enum request_head::state;
  input.erase(0, head_.read(input));
  if (head_.status() == too_large)
    return http::error::header_limit;
  error_code error;
  if (auto& lines = head_.lines(); !lines.empty() && head_.status() != malformed)
    lines.erase(0, put(boost::asio::buffer(lines), error));
  if (head_.status() == malformed
      || (head_.status() == complete && error == http::error::need_more))
    return http::error::bad_field;
  return error;
}

http1_parser::error_code http1_parser::feed_body(std::string& input) {
  std::size_t used = 0;
  error_code error;
  while (used < input.size() && !is_done()) {
    const auto rest = std::string_view{input}.substr(used);
    // Beast fails an assertion if it resumes an empty chunked body with fewer than five bytes.
    if (chunked() && rest.size() < 5 && rest.starts_with("0\r\n")) {
      error = http::error::need_more;
      break;
    }
    const auto n = put(boost::asio::buffer(rest.data(), rest.size()), error);
    used += n;
    if (error || n == 0)
      break;
  }
  input.erase(0, used);
  // The rest is unfinished chunk framing, in which Beast would wait for a CR that may never come.
  if (error == http::error::need_more && has_bare_lf(input, used > 0 ? 0 : checked_bytes_))
    return http::error::bad_chunk;
  checked_bytes_ = input.size();
  return error;
}

http1_parser::target_parts http1_parser::target() const {
  const auto written = get().target();
  std::string_view path{written.data(), written.size()};
  target_parts result;
  if (const auto mark = path.find('?'); mark != std::string_view::npos) {
    result.query = path.substr(mark + 1);
    path = path.substr(0, mark);
  }
  if (const auto url = split_url(path, scheme_case::any); url && !url->is_unix) {
    result.host = url->authority();
    path = url->rest.size() == result.host.size() ? "/" : url->rest.substr(result.host.size());
  }
  result.path = decode_unreserved(path);
  return result;
}

void http1_parser::on_field_impl(http::field name, text_view text, text_view value,
                                 error_code& error) {
  if (is_header_done())
    return;
  if (++fields_ > max_fields_)
    error = http::error::header_limit;
  else
    get().insert(name, text, value);
}

void http1_parser::on_header_impl(error_code& error) {
  const auto& header = get();
  const bool old = header.version() < 11;
  const auto hosts = header.count(http::field::host);
  const auto codings = header.count(http::field::transfer_encoding);
  lacks_host_ = hosts == 0 && !old;
  if (hosts > 1 || lacks_host_)
    error = http::error::bad_field;
  else if (codings > 0
           && (codings > 1 || old
               || !boost::beast::iequals(header[http::field::transfer_encoding], "chunked")))
    error = http::error::bad_transfer_encoding;
  else
    error = {};
  // Not earlier: an eager parser goes on to the body and forgets that the header was refused.
  eager(!error);
}

// Beast accepts a line end inside a quoted extension.
void http1_parser::on_chunk_header_impl(std::uint64_t, text_view extensions, error_code& error) {
  if (std::ranges::count(extensions, '\n') != 0)
    error = http::error::bad_chunk_extension;
}

} // namespace troupe
