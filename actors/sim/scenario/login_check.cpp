#include "actors/sim/scenario/login_check.hpp"

#include "actors/auth/authenticator.hpp"
#include "messages/proto/auth_record.pb.h"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::sim {

namespace {

constexpr std::uint64_t login_connection = 903;
constexpr std::size_t tokens_in_use = 8;
constexpr auto login_user = "u3";
constexpr auto login_password = "secret";

} // namespace

void login_check::begin() {
  cluster_.oracle().on_commit.emplace_back([this](const entry& what) { on_commit(what); });
  act();
}

void login_check::act() {
  if (has_ended_)
    return;
  const auto to = 1 + static_cast<node_number>(random_() % cluster_.size());
  if (!has_user_) {
    etcdserverpb::AuthUserAddRequest request;
    request.set_name(login_user);
    request.set_password(login_password);
    send(to, rpc_method::auth_user_add, request);
  } else if (tokens_.empty() || random_() % 3 == 0) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(login_user);
    request.set_password(login_password);
    send(to, rpc_method::auth_authenticate, request);
  } else {
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(random_() % 2 == 0);
    send(to, rpc_method::cluster_member_list, request, tokens_.at(random_() % tokens_.size()));
  }
  cluster_.stage().after(std::chrono::microseconds{1 + (random_() % 40'000)}, [this] { act(); });
}

void login_check::send(node_number to, rpc_method method,
                       const google::protobuf::MessageLite& request, const std::string& token) {
  if (!cluster_.node(to).is_up())
    return;
  const call_id call{0, login_connection, ++calls_};
  auto metadata = cluster_.metadata_of("root");
  if (!token.empty()) {
    metadata = std::make_shared<const call_metadata>(call_metadata{.token = token});
    uses_[call.stream] = token;
  }
  cluster_.call(
    to, {{{call_event::what::request, call, method, blob{request.SerializeAsString()}, metadata}}});
}

void login_check::on_commit(const entry& what) {
  auto decoded = decode_command(what.payload);
  if (what.kind != entry_kind::command || !decoded)
    return;
  apply::unwrap(*decoded);
  if (decoded->kind != command_kind::auth)
    return;
  const auto change = apply::parse<record::AuthCommand>(*decoded);
  if (change.has_login())
    logins_[change.login().token_fingerprint()] = what.id.index;
  else if (change.has_disable())
    disabled_at_ = std::max(disabled_at_, what.id.index);
  has_user_ |= change.user_add().name() == login_user;
}

void login_check::answered(node_number from, const rpc_answers& answers) {
  for (const auto& answer : answers.answers) {
    if (answer.call.connection != login_connection)
      continue;
    const auto use = uses_.extract(answer.call.stream);
    etcdserverpb::AuthenticateResponse response;
    if (!use) {
      if (response.ParseFromString(std::string{answer.message.view()}) && !response.token().empty())
        tokens_.push_back(response.token());
      if (tokens_.size() > tokens_in_use)
        tokens_.pop_front();
    } else if (answer.error == errc::none) {
      ++accepted_;
    } else if (answer.error == errc::invalid_auth_token) {
      const auto login = logins_.at(auth::fingerprint_of(use.mapped()));
      const auto& node = cluster_.node(from);
      if (login > std::max(disabled_at_, node.found().applied.index))
        cluster_.report(fmt::format("{} calls the token of the login at index {} invalid",
                                    node.name(), login.value));
    }
  }
}

} // namespace troupe::sim
