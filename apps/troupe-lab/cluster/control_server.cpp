#include "apps/troupe-lab/cluster/control_server.hpp"

#include "actors/edge/protocol/http_message.hpp"
#include "actors/edge/protocol/http_rules.hpp"
#include "actors/sim/core/script_text.hpp"

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

namespace troupe::lab_cluster {

namespace {

namespace http = boost::beast::http;

struct control_call {
  stream_listener::socket socket;
  boost::beast::flat_buffer buffer = {};
  http::request<http::string_body> request = {};
};

/// Returns the status and the body.
std::pair<unsigned, std::string> respond_to(const http::request<http::string_body>& received,
                                            cluster_set& faults) try {
  http_request request{.method = std::string{received.method_string()},
                       .host = std::string{received[http::field::host]},
                       .headers = {{"origin", std::string{received[http::field::origin]}}}};
  set_target(request, std::string{received.target()});
  constexpr std::string_view prefix = "/faults/";
  if (request.method != "POST"
      || (request.path != "/calm" && request.path != "/resume"
          && !request.path.starts_with(prefix)))
    return {404, "the calls are POST /faults/KIND, POST /calm and POST /resume"};
  const http_rules rules{
    .origins = {}, .hosts = {"127.0.0.1", "localhost"}, .gateway_prefixes = {"/"}};
  if (const auto refusal = rules.answer_at_once(request))
    return {refusal->status, "requests from web pages or for another host are refused"};
  if (request.path == "/calm") {
    faults.calm();
    return {200, "the cluster is calm"};
  }
  if (request.path == "/resume") {
    faults.resume();
    return {200, "the faults have started again"};
  }
  if (!received.body().empty())
    return {400, "the fields of a fault belong in the query, as in ?lasts=500"};
  auto fields = sim::split_at(request.query, "&");
  std::erase(fields, std::string_view{});
  const auto kind = request.path.substr(prefix.size());
  return {200, faults.inject(parse_fault({}, {.at = {}, .kind = kind, .fields = fields}))};
} catch (const std::invalid_argument& error) {
  return {400, error.what()};
} catch (const cluster_error& error) {
  return {500, error.what()};
}

void serve_control_call(stream_listener::socket client, cluster_set& faults) {
  const auto call = std::make_shared<control_call>(control_call{std::move(client)});
  http::async_read(call->socket, call->buffer, call->request, [call, &faults](auto error, auto) {
    const auto [status, text] =
      error ? std::pair{400U, error.message()} : respond_to(call->request, faults);
    const auto response = fmt::format("HTTP/1.1 {}\r\nContent-Type: text/plain; charset=utf-8\r\n"
                                      "X-Content-Type-Options: nosniff\r\nContent-Length: {}\r\n"
                                      "Connection: close\r\n\r\n{}\n",
                                      status_text(status), text.size() + 1, text);
    boost::asio::write(call->socket, boost::asio::buffer(response), error);
  });
}

} // namespace

control_server::control_server(std::uint16_t port, cluster_set& faults) : listener_{io_, port} {
  listener_.accept([&faults](auto client) { serve_control_call(std::move(client), faults); });
  thread_ = std::jthread{[this] { io_.run(); }};
}

control_server::~control_server() {
  io_.stop();
}

} // namespace troupe::lab_cluster
