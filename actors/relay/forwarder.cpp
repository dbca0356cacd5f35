#include "actors/relay/forwarder.hpp"

#include "actors/relay/relay_path.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/read_only_txn.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <climits>
#include <utility>

namespace troupe::relays {

namespace {

namespace pb = etcdserverpb;
using clients::connection;

/// The memory of a running call beside its request.
constexpr std::size_t running_call_bytes = 10'240;
/// The same for a call that has a window. The window accounts for it while it runs.
constexpr std::size_t waiting_call_bytes = 2048;
/// A backlog of this size, such as a few lease renewals, never ends a stream.
constexpr std::size_t small_backlog_bytes = 4096;

/// About what gRPC buffers for a stream whose client does not read.
constexpr std::size_t transfer_buffer_bytes = std::size_t{4} << 20;

/// Returns whether the response can hold many keys.
bool lists_keys(const pb::RangeRequest& request) {
  return !request.range_end().empty() && !request.count_only() && request.limit() != 1;
}

bool lists_keys(const pb::DeleteRangeRequest& request) {
  return !request.range_end().empty() && request.prev_kv();
}

// The parser limits the depth.
bool lists_keys(const pb::TxnRequest& request) {
  for (const auto* branch : {&request.success(), &request.failure()})
    for (const auto& op : *branch)
      if (lists_keys(op.request_range()) || lists_keys(op.request_delete_range())
          || (op.has_request_txn() && lists_keys(op.request_txn())))
        return true;
  return false;
}

/// The upstream reports a request that cannot be parsed.
template <class Request>
bool lists_keys(const blob& body) {
  Request request;
  connection::parse(body, request);
  return lists_keys(request);
}

bool is_long_lived(rpc_method method) {
  return shape_of(method).server_stream || is_endless(method);
}

/// Field 1 of every response is its header. It is usually first, and then only it is parsed.
pb::ResponseHeader header_of(const blob& response) {
  const auto bytes = response.view();
  const bool is_first = bytes.size() >= 2 && bytes[0] == '\x0a' && (bytes[1] & 0x80) == 0;
  pb::CompactionResponse header_only;
  connection::parse(is_first ? response.slice(0, 2 + static_cast<std::size_t>(bytes[1])) : response,
                    header_only);
  return header_only.header();
}

blob with_client_urls(const blob& member_list, const std::vector<std::string>& urls) {
  pb::MemberListResponse list;
  if (urls.empty() || !connection::parse(member_list, list))
    return member_list;
  for (auto& member : *list.mutable_members())
    if (member.clienturls_size() > 0) // none marks a member that has not started
      member.mutable_clienturls()->Assign(urls.begin(), urls.end());
  return blob{list.SerializeAsString()};
}

rpc_answer answer_for(call_id call, const clients::call_status& status) {
  auto result = refuse_with(call, errc::unhealthy, status.message);
  result.grpc_status = static_cast<std::uint8_t>(status.code);
  if (!status.connection_problem.empty())
    result.detail = std::string{relay_error_prefix}
                    + "no upstream endpoint is reachable: " + status.connection_problem;
  return result;
}

} // namespace

std::size_t forwarder::open_call::fixed_bytes() const {
  return (window == nullptr ? running_call_bytes : waiting_call_bytes) + start.body.size();
}

forwarder::forwarder(connection& upstream, endpoint_monitor& endpoints, forwarder_config config,
                     forwarder_handlers handlers)
    : upstream_(upstream), endpoints_(endpoints), config_(std::move(config)),
      handlers_(std::move(handlers)),
      points_(std::clamp<std::size_t>(config_.max_response_bytes / 4 / running_call_bytes, 16, 512),
              config_.max_response_bytes / 2),
      lists_(8, config_.max_response_bytes / 2),
      transfers_(std::clamp<std::size_t>(config_.max_response_bytes / transfer_buffer_bytes, 2, 8),
                 0),
      logins_(std::clamp<std::size_t>(config_.max_held_bytes / 8 / running_call_bytes, 16, 512),
              config_.max_response_bytes / 8) {}

void forwarder::on(const std::vector<call_event>& events) {
  for (const auto& event : events)
    on(event);
  finish_step();
}

void forwarder::on(const call_event& event) {
  switch (event.kind) {
  case call_event::what::request:
  case call_event::what::open:
    return admit(event);
  case call_event::what::message:
    return update_stream(event.call, [&](auto& stream) { stream.write(event.body); });
  case call_event::what::half_close:
    return update_stream(event.call, [](auto& stream) { stream.close_writes(); });
  case call_event::what::writable:
    return update_stream(event.call, [](auto& stream) { stream.on_writable(); });
  case call_event::what::cancel:
    return remove(event.call);
  }
}

void forwarder::admit(const call_event& event) {
  const bool is_probe = event.method == rpc_method::health_check;
  // The client can then try another relay, because nothing was executed.
  if (!is_probe && event.metadata->require_leader && !endpoints_.has_ready_endpoint())
    return answers_.push_back(refuse_with(event.call, errc::no_leader));
  open_call fresh{.start = event};
  classify(fresh);
  const auto bytes = fresh.fixed_bytes();
  const bool long_lived = is_long_lived(event.method);
  const auto limit = config_.max_held_bytes / 4 * (long_lived ? 3 : 4);
  const bool lacks_stream = long_lived && long_lived_calls_ >= config_.max_long_lived_calls;
  if (lacks_stream || (held_bytes_ > 0 && held_bytes_ + bytes > limit)) {
    config_.counters->rejected.add();
    log::warn("rejected a call: too many forwarded calls are open",
              {{"remote", event.metadata->remote},
               {"open-calls", calls_.size()},
               {"hint", lacks_stream ? "add relays" : "raise --memory-budget-bytes"}});
    return answers_.push_back(refuse_with(event.call, errc::too_many_requests));
  }
  remove(event.call);
  long_lived_calls_ += long_lived ? 1 : 0;
  auto& call = calls_.emplace(event.call, std::move(fresh)).first->second;
  set_held_bytes(call, bytes);
  if (!is_probe) {
    config_.counters->started.add();
    config_.counters->open.add(1);
  }
  if (call.window == nullptr)
    return run(call);
  call.place = call.window->waiting.insert(call.window->waiting.end(), event.call);
  run_waiting(*call.window);
}

void forwarder::classify(open_call& call) {
  const auto method = call.start.method;
  const auto& body = call.start.body;
  bool lists = false;
  switch (rule_of(method).window) {
  case rpc_window::no_window:
    return;
  case rpc_window::transfers:
    call.window = &transfers_;
    return;
  case rpc_window::logins:
    call.window = &logins_;
    return;
  case rpc_window::lists:
    lists = true;
    break;
  case rpc_window::points:
    break;
  }
  call.is_read = never_writes(method);
  if (method == rpc_method::kv_range) {
    lists = lists_keys<pb::RangeRequest>(body);
  } else if (method == rpc_method::kv_delete_range) {
    lists = lists_keys<pb::DeleteRangeRequest>(body);
  } else if (method == rpc_method::kv_txn) {
    pb::TxnRequest txn;
    call.is_read = connection::parse(body, txn) && is_read_only_txn(txn, INT_MAX);
    lists = lists_keys(txn);
  }
  call.window = lists ? &lists_ : &points_;
}

void forwarder::run_waiting(call_window& window) {
  while (!window.waiting.empty() && window.has_room()) {
    ++window.running;
    run(calls_.at(window.waiting.front()));
    window.waiting.pop_front();
  }
}

void forwarder::run(open_call& call) {
  call.is_running = true;
  const auto& start = call.start;
  const auto& metadata = *start.metadata;
  const auto id = start.call;
  if (start.method == rpc_method::health_check) {
    call.unary =
      endpoints_.pass_probe(metadata.relay_path, start.deadline,
                            [this, id](const auto& status) { on_response(id, status, {}); });
    return;
  }
  clients::call_options options{
    .deadline = start.deadline, .require_leader = metadata.require_leader, .token = metadata.token};
  if (!metadata.relay_path.empty())
    options.metadata.emplace_back(relay_path_key, metadata.relay_path);
  if (shape_of(start.method).server_stream)
    return open_stream(call, std::move(options));
  call.unary = upstream_.call(
    start.method, start.body, std::move(options),
    [this, id](const auto& status, const blob& response) { on_response(id, status, response); });
}

void forwarder::open_stream(open_call& call, clients::call_options options) {
  const auto id = call.start.call;
  clients::stream_handlers handlers{
    .on_message =
      [this, id](const blob& message) {
        update_stream(id, [&](auto& stream) { stream.on_response(message, answers_); });
        finish_step();
      },
    .on_end = [this, id](const clients::call_status& status) { on_end(id, status); },
    .on_written =
      [this, id] {
        update_stream(id, [&](auto& stream) { stream.on_written(answers_); });
        finish_step();
      }};
  call.stream = std::make_unique<forwarded_stream>(
    id, upstream_.open(call.start.method, std::move(options), std::move(handlers)));
  if (!shape_of(call.start.method).client_stream) {
    call.stream->write(call.start.body);
    call.stream->close_writes();
  }
}

void forwarder::update_stream(call_id id, const std::function<void(forwarded_stream&)>& step) {
  const auto found = calls_.find(id);
  if (found == calls_.end() || !found->second.stream)
    return;
  auto& call = found->second;
  step(*call.stream);
  const auto before = call.held_bytes;
  set_held_bytes(call, call.fixed_bytes() + call.stream->held_bytes());
  if (call.held_bytes <= std::max(before, call.fixed_bytes() + small_backlog_bytes)
      || held_bytes_ <= config_.max_held_bytes)
    return;
  config_.counters->rejected.add();
  log::warn("ended a stream: too many of its requests wait for the upstream",
            {{"remote", call.start.metadata->remote}});
  answers_.push_back(refuse_with(id, errc::too_many_requests));
  remove(id);
}

void forwarder::on_response(call_id id, const clients::call_status& status, const blob& response) {
  if (!status.ok())
    return on_end(id, status);
  const auto& call = calls_.at(id);
  auto answer = reply_with(id, response);
  answer.only_read = call.is_read;
  if (call.window != nullptr)
    call.window->note_response(response.size());
  handlers_.on_header(header_of(response));
  if (pb::CompactionRequest request;
      call.start.method == rpc_method::kv_compact && connection::parse(call.start.body, request))
    handlers_.on_compaction(request.revision());
  if (call.start.method == rpc_method::cluster_member_list)
    answer.message = with_client_urls(response, config_.advertise_client_urls);
  answers_.push_back(std::move(answer));
  remove(id);
  finish_step();
}

void forwarder::on_end(call_id id, const clients::call_status& status) {
  auto& call = calls_.at(id);
  if (call.stream)
    call.stream->release_responses(answers_);
  const bool invites_second_write =
    (status.code == grpc_code::canceled || status.code == grpc_code::deadline_exceeded)
    && !status.not_executed && is_at_most_once(call.start.method);
  if (!invites_second_write)
    answers_.push_back(status.ok() ? rpc_answer{.call = id, .ends = true} : answer_for(id, status));
  else if (upstream_.loop().now() < call.start.deadline) // after that, the edge ends the call
    answers_.push_back(refuse_with(id, errc::timeout));
  // Otherwise the waiting calls would each wait for a connection in turn.
  if (call.window != nullptr && status.code == grpc_code::unavailable
      && !status.connection_problem.empty())
    while (!call.window->waiting.empty()) {
      answers_.push_back(answer_for(call.window->waiting.front(), status));
      remove(call.window->waiting.front());
    }
  remove(id);
  finish_step();
}

void forwarder::remove(call_id id) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  auto& call = found->second;
  if (call.window != nullptr && call.is_running)
    --call.window->running;
  else if (call.window != nullptr)
    call.window->waiting.erase(call.place);
  if (call.start.method != rpc_method::health_check)
    config_.counters->open.add(-1);
  long_lived_calls_ -= is_long_lived(call.start.method) ? 1 : 0;
  set_held_bytes(call, 0);
  calls_.erase(found);
}

void forwarder::set_held_bytes(open_call& call, std::size_t bytes) {
  held_bytes_ += bytes - std::exchange(call.held_bytes, bytes);
  config_.counters->held_bytes.set(static_cast<std::int64_t>(held_bytes_));
}

void forwarder::finish_step() {
  for (auto* window : {&points_, &lists_, &transfers_, &logins_})
    run_waiting(*window);
  if (answers_.empty() || std::exchange(is_flush_posted_, true))
    return;
  upstream_.loop().post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      self->is_flush_posted_ = false;
      self->handlers_.send(std::exchange(self->answers_, {}));
    }
  });
}

} // namespace troupe::relays
