#include "actors/diagnostics/console/static_files.hpp"

#include "actors/edge/protocol/http_message.hpp"
#include "actors/edge/protocol/http_rules.hpp"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <string>
#include <string_view>

namespace troupe::console {

namespace {

bool accepts_gzip(const http_request& request) {
  using boost::beast::iequals;
  const auto accepted = header_value(request, "accept-encoding");
  for (const auto& [coding, parameters] :
       boost::beast::http::ext_list{{accepted.data(), accepted.size()}})
    if (iequals(coding, "gzip"))
      return std::none_of(parameters.begin(), parameters.end(), [](const auto& parameter) {
        const auto& [name, weight] = parameter;
        return iequals(name, "q") && weight.find_first_not_of("0.") == weight.npos;
      });
  return false;
}

} // namespace

http_response serve_file(std::span<const console_file> files, const http_request& request) {
  const auto name = std::string_view{request.path}.substr(console_prefix.size());
  const auto file =
    std::ranges::find(files, name.empty() ? "index.html" : name, &console_file::name);
  if (file == files.end())
    return plain_refusal(request.call, 404, "404 page not found\n");
  const bool gzip = accepts_gzip(request);
  const auto etag = '"' + std::string{file->hash} + (gzip ? "-gzip\"" : "\"");
  // The names do not change with a release, so the browser has to revalidate each time.
  http_response response{
    .call = request.call,
    .headers = {{"Cache-Control", "no-cache"}, {"ETag", etag}, {"Vary", "Accept-Encoding"}}};
  if (const auto cached = header_value(request, "if-none-match");
      cached == "*" || cached.find(etag) != std::string_view::npos) {
    response.status = 304;
    return response;
  }
  if (gzip)
    response.headers.emplace_back("Content-Encoding", "gzip");
  response.content_type = file->content_type;
  response.body = gzip ? file->gzipped : file->content;
  return response;
}

} // namespace troupe::console
