#include "actors/diagnostics/console/console_core.hpp"

#include "actors/diagnostics/console/diagnostics_response.hpp"
#include "actors/diagnostics/console/static_files.hpp"
#include "actors/edge/protocol/answer_status.hpp"
#include "actors/edge/protocol/call_header.hpp"
#include "actors/edge/protocol/error_json.hpp"
#include "actors/edge/protocol/http_rules.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace troupe::console {

namespace {

constexpr std::string_view cluster_path = "/console/api/cluster";

/// The gateway's rules apply: a token names the user, and a client certificate does not.
std::shared_ptr<const call_metadata> credentials_of(const http_request& request) {
  call_header header;
  for (const auto& [name, value] : request.headers)
    if (name == "authorization")
      header.add(name, value);
  auto metadata = *header.metadata(nullptr, request.remote, request.common_name);
  metadata.from_gateway = true;
  return std::make_shared<const call_metadata>(std::move(metadata));
}

http_response json_response(call_id call, unsigned status, std::string body) {
  return with_console_headers({.call = call,
                               .status = status,
                               .content_type = "application/json",
                               .headers = {{"Cache-Control", "no-store"}},
                               .body = std::move(body)});
}

http_response console_error(call_id call, const grpc_refusal& why) {
  return json_response(call, http_status_of(why.code), status_json(why.code, why.text));
}

grpc_refusal refusal_of(errc error) {
  const auto& row = status_of(error);
  return {row.code, std::string{row.text}};
}

} // namespace

console_core::console_core(console_config config)
    : config_(std::move(config)), reporter_(config_.local, config_.auth) {}

void console_core::on(const http_request& request, console_output& out) {
  if (request.path != cluster_path)
    out.responses.push_back(with_console_headers(serve_file(config_.files, request)));
  else if (polls_.size() >= config_.max_polls)
    out.responses.push_back(console_error(
      request.call, {grpc_code::resource_exhausted, refusal_of(errc::too_many_requests).text}));
  else
    begin(request, out);
}

void console_core::begin(const http_request& request, console_output& out) {
  const auto poll =
    polls_.emplace_hint(polls_.end(), ++last_poll_,
                        open_poll{request.call, credentials_of(request),
                                  config_.local.time->now() + config_.status_timeout});
  out.calls.push_back(call_of(poll, rpc_method::maintenance_status));
}

// An empty MemberList request is serializable.
call_event console_core::call_of(poll_table::const_iterator poll, rpc_method method) const {
  return {.call = {config_.edge, poll->first, poll->second.admitted ? 2 : 1},
          .method = method,
          .metadata = poll->second.metadata,
          .deadline = poll->second.deadline};
}

void console_core::on(const rpc_answers& answers, console_output& out) {
  for (const auto& answer : answers.answers) {
    const auto poll = polls_.find(answer.call.connection);
    if (poll == polls_.end() || !answer.ends)
      continue;
    auto& report = poll->second.report;
    const bool of_members = poll->second.admitted;
    const auto message = std::string{answer.message.view()}.append(answer.tail.view());
    if (of_members && (answer.error == errc::timeout || answer.error == errc::deadline_exceeded))
      finish(poll, out);
    else if (answer.error != errc::none)
      fail(poll, status_of(answer, rpc_method::maintenance_status), out);
    else if (!of_members && report.status.ParseFromString(message))
      collect(poll, out);
    else if (of_members && report.members.emplace().ParseFromString(message))
      finish_if_complete(poll, out);
    else
      fail(poll, refusal_of(errc::internal), out);
  }
}

// All members take their figures at about the same time, so that their indexes can be compared.
void console_core::collect(poll_table::iterator poll, console_output& out) {
  auto& [number, state] = *poll;
  state.admitted = true;
  state.deadline = config_.local.time->now() + config_.collect_timeout;
  const auto own = config_.local.metrics->status();
  state.report.reports[own.member] = own;
  out.status_requests.push_back({number});
  out.token_queries.push_back({number, state.metadata->token});
  out.calls.push_back(call_of(poll, rpc_method::cluster_member_list));
}

void console_core::on(const diagnostics_call& call, console_output& out) {
  // Anonymous callers must not crowd out the others.
  const bool is_checked = call.granted == diagnostics_call::access::full;
  if (polls_.size() >= config_.max_polls / (is_checked ? 1 : 2))
    return out.answers.push_back(refuse_with(call.call, errc::too_many_requests));
  const auto deadline = config_.local.time->now() + config_.collect_timeout;
  const auto poll = polls_.emplace_hint(
    polls_.end(), ++last_poll_, open_poll{.deadline = deadline, .admitted = true, .rpc = call});
  const bool with_load = call.method == rpc_method::diagnostics_load;
  auto& report = poll->second.report;
  const auto own = config_.local.metrics->status();
  report.reports[own.member] = own;
  report.details[own.member] = reporter_.details(with_load);
  auto& header = *report.status.mutable_header();
  header.set_cluster_id(config_.local.cluster.value);
  header.set_member_id(own.member.value);
  header.set_revision(report.details[own.member].status().revision());
  header.set_raft_term(own.term.value);
  out.detail_requests.push_back({poll->first, with_load});
  out.status_requests.push_back({poll->first});
  finish_if_complete(poll, out);
}

peer::status_reply console_core::respond(const peer::status_query& query) const {
  auto own = config_.local.metrics->status();
  if (const auto* asked = std::get_if<status_details_v1>(&query))
    return status_details_v1{asked->round, asked->with_load, own.member,
                             reporter_.details(asked->with_load).SerializeAsString()};
  own.round = std::get<status_request_v1>(query).round;
  return own;
}

void console_core::on(const status_details_v1& details, console_output&) {
  troupepb::MemberDetails parsed;
  if (const auto poll = polls_.find(details.round);
      poll != polls_.end() && parsed.ParseFromString(details.details))
    poll->second.report.details.try_emplace(details.member, std::move(parsed));
}

void console_core::on(const status_report_v1& report, console_output& out) {
  if (const auto poll = polls_.find(report.round); poll != polls_.end() && poll->second.admitted) {
    poll->second.report.reports.try_emplace(report.member, report);
    finish_if_complete(poll, out);
  }
}

void console_core::on_caller(std::uint64_t poll, const caller& sender, console_output& out) {
  if (const auto found = polls_.find(poll); found != polls_.end()) {
    found->second.sender = sender;
    finish_if_complete(found, out);
  }
}

void console_core::on_tick(console_output& out) {
  reporter_.on_tick();
  const auto now = config_.local.time->now();
  for (auto next = polls_.begin(); next != polls_.end();) {
    const auto poll = next++;
    if (poll->second.deadline > now)
      continue;
    if (poll->second.admitted)
      finish(poll, out);
    else
      fail(poll, refusal_of(errc::deadline_exceeded), out);
  }
}

time_point console_core::next_deadline() const {
  auto result = time_point::max();
  for (const auto& [number, poll] : polls_)
    result = std::min(result, poll.deadline);
  return result;
}

void console_core::finish_if_complete(poll_table::iterator poll, console_output& out) {
  const auto& state = poll->second;
  const auto is_awaited = [&](const auto& peer) {
    return !state.report.reports.contains(peer.first) && config_.local.is_connected(peer.first);
  };
  if ((state.rpc || (state.sender && state.report.members))
      && std::ranges::none_of(config_.local.peers->all(), is_awaited))
    finish(poll, out);
}

void console_core::finish(poll_table::iterator poll, console_output& out) {
  auto& report = poll->second.report;
  if (const auto& rpc = poll->second.rpc) {
    out.answers.push_back(reply_with(
      rpc->call, diagnostics_response(*rpc, report, config_.local, *config_.auth->get())));
    polls_.erase(poll);
    return;
  }
  const auto sender = poll->second.sender.value_or(caller{});
  const auto auth = config_.auth->get();
  report.auth_enabled = auth->enabled;
  report.user = auth->enabled ? sender.user : "";
  report.is_root = auth->check_root(sender) == errc::none;
  out.responses.push_back(json_response(poll->second.http, 200, to_json(report, config_.local)));
  polls_.erase(poll);
}

void console_core::fail(poll_table::iterator poll, const grpc_refusal& why, console_output& out) {
  out.responses.push_back(console_error(poll->second.http, why));
  polls_.erase(poll);
}

} // namespace troupe::console
