#pragma once

#include "actors/edge/http1/request_head.hpp"
#include "actors/edge/protocol/connection_limits.hpp"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstddef>
#include <string>
#include <string_view>

namespace troupe {

/// Parses one HTTP/1 request. It accepts the variations that `request_head` rewrites, and refuses
/// framing that Beast accepts but a proxy may read differently (RFC 9112, 3.2 and 6.1). Trailer
/// fields are dropped.
class http1_parser final
    : public boost::beast::http::request_parser<boost::beast::http::string_body> {
public:
  struct refusal {
    /// An HTTP status, or 0 if the request is valid so far.
    unsigned status = 0;
    std::string_view reason = {};
  };

  struct target_parts {
    /// Empty unless the target is an absolute URL.
    std::string_view host = {};
    std::string path = {};
    std::string_view query = {};
  };

  explicit http1_parser(const connection_limits& limits);

  /// Parses the start of `input` and erases it. Between calls, `input` may only be appended to.
  refusal feed(std::string& input);

  const request_head& head() const {
    return head_;
  }

  /// @pre is_header_done()
  target_parts target() const;

private:
  using error_code = boost::beast::error_code;
  using text_view = boost::beast::string_view;

  error_code feed_head(std::string& input);
  error_code feed_body(std::string& input);
  void on_field_impl(boost::beast::http::field name, text_view text, text_view value,
                     error_code& error) override;
  void on_header_impl(error_code& error) override;
  void on_chunk_header_impl(std::uint64_t size, text_view extensions, error_code& error) override;

  request_head head_;
  std::size_t max_fields_;
  std::size_t fields_ = 0;
  /// The bytes at the start of the input that are known to have no bare LF.
  std::size_t checked_bytes_ = 0;
  bool lacks_host_ = false;
};

} // namespace troupe
