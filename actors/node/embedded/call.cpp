#include "actors/node/embedded/call.hpp"

#include "actors/edge/protocol/answer_status.hpp"
#include "actors/edge/protocol/client_log.hpp"
#include "actors/node/embedded/session.hpp"
#include "messages/deadline.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::embedded {

clients::call_status status_for(errc error, rpc_method method) {
  const auto row = status_of(error, method);
  return {.code = row.code, .message = std::string{row.text}};
}

clients::call_status check_size(const blob& message, const connection_limits& limits) {
  if (message.size() <= limits.max_message_bytes)
    return {};
  return {.code = grpc_code::resource_exhausted,
          .message = "grpc: received message larger than max (" + std::to_string(message.size())
                     + " vs. " + std::to_string(limits.max_message_bytes) + ")"};
}

blob whole_message(const rpc_answer& answer) {
  if (answer.tail.empty())
    return answer.message;
  std::string bytes;
  bytes.reserve(answer.message.size() + answer.tail.size());
  bytes.append(answer.message.view()).append(answer.tail.view());
  return blob{std::move(bytes)};
}

call::call(std::shared_ptr<session> on, const clients::call_headers& headers)
    : session_(std::move(on)), shape_(shape_of(headers.method)),
      metadata_(session_->metadata_for(headers)), created_(loop().now()) {
  if (headers.deadline != time_point::max()) {
    node_deadline_ = deadline_after(settings().time->now(), headers.deadline - created_);
    deadline_timer_ = loop().start_timer(headers.deadline, [this] {
      cancel(grpc_code::deadline_exceeded);
      auto status = status_for(errc::deadline_exceeded, shape_.method);
      status.not_executed = !has_started();
      on_deadline(std::move(status));
    });
  }
  id_ = session_->add(*this);
}

call::~call() {
  cancel(grpc_code::canceled);
}

clients::event_loop& call::loop() const {
  return session_->loop();
}

const edge_settings& call::settings() const {
  return session_->server().settings();
}

void call::send(call_event::what kind, blob body) {
  using what = call_event::what;
  if (!open_)
    return;
  const bool starts = kind == what::request || kind == what::open;
  const bool has_body = kind == what::request || kind == what::message;
  if (starts)
    session_->server().count_start(shape_.method);
  if (has_body)
    session_->server().count_request(shape_.method);
  if (kind == what::request)
    request_ = body;
  const auto batch = session_->send({.kind = kind,
                                     .call = id_,
                                     .method = shape_.method,
                                     .body = std::move(body),
                                     .metadata = starts || has_body ? metadata_ : nullptr,
                                     .deadline = node_deadline_});
  if (starts)
    first_batch_ = batch;
}

void call::cancel(grpc_code code) {
  if (has_started())
    send(call_event::what::cancel);
  close(code);
}

void call::close(grpc_code code, std::size_t response_bytes) {
  if (!std::exchange(open_, false))
    return;
  session_->remove(id_);
  if (!has_started())
    return;
  const auto took = loop().now() - created_;
  session_->server().count_end(shape_.method, code, took, only_read_);
  settings().counters->add_duration({metadata_.get(), shape_.method, request_.view()}, took,
                                    response_bytes);
  if (!is_slow_call(shape_, took, settings().limits.slow_call_duration))
    return;
  const slow_call slow{&shape_,
                       remote_name,
                       took,
                       request_.size(),
                       response_bytes,
                       code,
                       request_content(shape_.method, request_.view())};
  write_log(slow);
  settings().counters->add_slow(slow.ended_at(settings().time->now()));
}

void call::on_answer(charged_answer&& received) {
  const auto& answer = received.answer;
  only_read_ = answer.only_read;
  if (answer.has_message) {
    session_->server().count_responses(shape_.method, std::max(answer.bundled, 1U));
    settings().counters->add_response_bytes({metadata_.get(), shape_.method, request_.view()},
                                            answer.message.size());
  }
  if (!answer.ends) {
    on_step(std::move(received), nullptr);
    return;
  }
  auto [code, text] = status_of(answer, shape_.method);
  clients::call_status status{.code = code, .message = std::move(text)};
  close(status.code, answer.message.size() + answer.tail.size());
  on_step(std::move(received), &status);
}

void call::on_edge_closed() {
  auto status = status_for(errc::stopped, shape_.method);
  status.not_executed = !has_started() || !session_->was_sent(first_batch_);
  close(status.code);
  on_step({}, &status);
}

} // namespace troupe::embedded
