#include "apps/troupectl/client.hpp"

#include "apps/troupectl/channel.hpp"
#include "apps/troupectl/endpoint.hpp"
#include "apps/troupectl/endpoint_choice.hpp"
#include "apps/troupectl/exit.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/client_unary_call.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>
#include <mutex>
#include <set>
#include <thread>

namespace troupe::ctl {

namespace {

using google::protobuf::Message;
using std::chrono::nanoseconds;
using std::chrono::system_clock;

system_clock::time_point deadline_in(nanoseconds span) {
  return system_clock::now() + std::chrono::duration_cast<system_clock::duration>(span);
}

std::string path_of(rpc_method method) {
  const auto& shape = shape_of(method);
  return "/" + std::string{shape.service} + "/" + std::string{shape.name};
}

/// Whether a member without a leader would keep it waiting.
bool needs_leader(rpc_method method, const Message& request) {
  switch (method) {
  case rpc_method::kv_range:
    return !static_cast<const pb::RangeRequest&>(request).serializable();
  case rpc_method::cluster_member_list:
    return static_cast<const pb::MemberListRequest&>(request).linearizable();
  case rpc_method::kv_put:
  case rpc_method::kv_delete_range:
  case rpc_method::kv_txn:
  case rpc_method::kv_compact:
  case rpc_method::lease_grant:
  case rpc_method::lease_revoke:
  case rpc_method::cluster_member_add:
  case rpc_method::cluster_member_remove:
  case rpc_method::cluster_member_update:
  case rpc_method::cluster_member_promote:
    return true;
  default:
    return shape_of(method).service == "etcdserverpb.Auth";
  }
}

/// Has a member that knows no leader refuse the call at once.
void ask_for_leader(grpc::ClientContext& context) {
  context.AddMetadata("hasleader", "true");
}

/// Whether a call may be repeated although its outcome is unknown.
bool is_repeatable(rpc_method method) {
  switch (method) {
  case rpc_method::kv_range:
  case rpc_method::lease_time_to_live:
  case rpc_method::lease_leases:
  case rpc_method::cluster_member_list:
  case rpc_method::auth_authenticate:
  case rpc_method::auth_auth_status:
  case rpc_method::auth_user_get:
  case rpc_method::auth_user_list:
  case rpc_method::auth_role_get:
  case rpc_method::auth_role_list:
    return true;
  default:
    return false;
  }
}

void add_token(grpc::ClientContext& context, const std::string& token) {
  if (!token.empty())
    context.AddMetadata("token", token);
}

/// Of an unavailable endpoint: whether it is certain that the request changed nothing.
bool did_nothing(const grpc::Status& status) {
  return status.error_message() == "etcdserver: no leader"
         || status.error_message().starts_with("failed to connect to all addresses");
}

/// Our own deadlines and cancellations read as Go's contexts say them.
std::string text_of(int status, const std::string& message) {
  if (status == status_deadline_exceeded && message == "Deadline Exceeded")
    return "context deadline exceeded";
  if (status == status_canceled && message == "CANCELLED")
    return "context canceled";
  return call_problem(status, message);
}

} // namespace

call_failed::call_failed(int status, std::string message, std::string tls_problem)
    : std::runtime_error(text_of(status, message)
                         + (tls_problem.empty() ? "" : ": " + tls_problem)),
      status(status), message(std::move(message)), tls_problem(std::move(tls_problem)) {}

std::vector<dial::address> client_options::addresses() const {
  return dial::parse_addresses(endpoints, !insecure || tls.any());
}

void client_options::load_credentials() try {
  if (credentials == nullptr
      && (tls.any() || std::ranges::any_of(addresses(), &dial::address::tls)))
    credentials = std::make_shared<dial::tls_credentials>(tls);
} catch (const dial::bad_tls_file& error) {
  throw command_failed(exit_bad_arguments, error.what());
}

namespace {

/// The calls of one client, for the thread that cancels them.
class open_calls {
public:
  void add(grpc::ClientContext& one) {
    std::lock_guard lock(mutex_);
    all_.insert(&one);
    if (canceled_)
      one.TryCancel();
  }

  void remove(grpc::ClientContext& one) {
    std::lock_guard lock(mutex_);
    all_.erase(&one);
  }

  void cancel() {
    std::lock_guard lock(mutex_);
    canceled_ = true;
    for (auto* one : all_)
      one->TryCancel();
  }

  bool canceled() const {
    return canceled_;
  }

private:
  std::mutex mutex_;
  std::set<grpc::ClientContext*> all_;
  std::atomic<bool> canceled_ = false;
};

/// Of a call that is among those that can be canceled.
class call_context : public grpc::ClientContext {
public:
  explicit call_context(std::shared_ptr<open_calls> all) : all_(std::move(all)) {
    all_->add(*this);
  }
  ~call_context() {
    all_->remove(*this);
  }

private:
  std::shared_ptr<open_calls> all_;
};

} // namespace

struct stream::impl {
  explicit impl(std::shared_ptr<open_calls> all) : context(std::move(all)) {}

  std::string path;
  std::shared_ptr<endpoint_choice> endpoints;
  std::shared_ptr<auth_session> session;
  auth_session::token token;
  endpoint_choice::channel channel; // outlives the call
  call_context context;
  std::unique_ptr<grpc::ClientReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> calls;
};

stream::stream(std::unique_ptr<impl> it) : impl_(std::move(it)) {}

stream::~stream() {
  impl_->context.TryCancel();
}

bool stream::write(const Message& request) {
  grpc::ByteBuffer bytes;
  bool own = false;
  auto done = grpc::SerializationTraits<Message>::Serialize(request, &bytes, &own);
  return done.ok() && impl_->calls->Write(bytes);
}

bool stream::end_writing() {
  return impl_->calls->WritesDone();
}

bool stream::read(Message& response) {
  grpc::ByteBuffer bytes;
  return impl_->calls->Read(&bytes)
         && grpc::SerializationTraits<Message>::Deserialize(&bytes, &response).ok();
}

void stream::cancel() {
  impl_->context.TryCancel();
}

void stream::finish() {
  auto status = impl_->calls->Finish();
  impl_->endpoints->on_end(impl_->channel, status);
  if (status.ok())
    return;
  call_failed error(status.error_code(), status.error_message());
  error.token_expired = dial::is_token_error(error.message) && expire_token();
  throw call_failed{error};
}

bool stream::expire_token() {
  if (impl_->session != nullptr)
    impl_->session->expire(impl_->token);
  return impl_->session != nullptr;
}

namespace {

/// What keeps a channel from connecting: gRPC tells it only to a call that does not wait.
std::string connection_problem(grpc::Channel& channel) {
  auto path = path_of(rpc_method::health_check);
  grpc::ClientContext context;
  context.set_deadline(deadline_in(std::chrono::milliseconds{100}));
  grpc::internal::RpcMethod rpc(path.c_str(), grpc::internal::RpcMethod::NORMAL_RPC);
  etcdserverpb::StatusRequest nothing; // as empty as what the method takes
  etcdserverpb::ResponseHeader ignored;
  return grpc::internal::BlockingUnaryCall<Message, Message, Message, Message>(
           &channel, rpc, &context, nothing, &ignored)
    .error_message();
}

/// Whether the endpoint does not respond, so that a probe would only wait. `problem` is the
/// channel's connection_problem().
bool is_silent(grpc::Channel& channel, const std::string& problem) {
  if (problem == "Deadline Exceeded")
    return channel.GetState(false) != GRPC_CHANNEL_TRANSIENT_FAILURE;
  return problem.find("timed out") != problem.npos || problem.find("Timeout") != problem.npos;
}

call_failed no_connection(const endpoint_choice& endpoints, const client_options& options) {
  const auto addresses = options.addresses();
  std::string first_problem, tls_problems;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const auto problem = connection_problem(*endpoints.at(i));
    if (i == 0)
      first_problem = problem;
    const auto tls_problem =
      is_silent(*endpoints.at(i), problem) ? "" : diagnose_tls(addresses[i], options);
    if (!tls_problem.empty())
      tls_problems += (tls_problems.empty() ? "" : "; ") + tls_problem;
  }
  call_failed result(status_deadline_exceeded, "Deadline Exceeded", tls_problems);
  if (tls_problems.empty())
    result.detail = first_problem;
  return result;
}

} // namespace

struct client::impl {
  client_options options;
  std::shared_ptr<endpoint_choice> endpoints;
  std::shared_ptr<open_calls> calls = std::make_shared<open_calls>();

  /// How long to wait for a connection, for a call that may take `timeout`.
  nanoseconds patience(nanoseconds timeout) const {
    return std::min(timeout, std::max(options.command_timeout, options.dial_timeout));
  }

  /// A connected channel. @throws call_failed at `deadline` and when canceled
  endpoint_choice::channel connected(system_clock::time_point deadline);

  grpc::Status attempt(const endpoint_choice::channel& on, rpc_method method,
                       const Message& request, Message& response, const std::string& token,
                       system_clock::time_point deadline);

  /// Makes a call with one token, on as many endpoints as is safe.
  /// @throws call_failed if there is no connection
  grpc::Status call(rpc_method method, const Message& request, Message& response,
                    const std::string& token, nanoseconds timeout);

  /// Returns the session's token, after a login if needed. It is empty without a session.
  /// @throws call_failed
  auth_session::token current_token(nanoseconds timeout);

  /// @throws call_failed
  std::string log_in(const std::string& user, const std::string& password,
                     system_clock::time_point deadline);

  /// Whether to ask the next endpoint after `tries` failures, of which `status` is the last.
  bool goes_on(rpc_method method, const grpc::Status& status, std::size_t tries) const;
};

endpoint_choice::channel client::impl::connected(system_clock::time_point deadline) {
  auto found = endpoints->ready();
  for (; found == nullptr && !calls->canceled() && system_clock::now() < deadline;
       found = endpoints->ready())
    endpoints->wait(deadline);
  if (calls->canceled())
    throw call_failed(status_canceled, "CANCELLED");
  if (found == nullptr)
    throw no_connection(*endpoints, options);
  return found;
}

grpc::Status client::impl::attempt(const endpoint_choice::channel& on, rpc_method method,
                                   const Message& request, Message& response,
                                   const std::string& token, system_clock::time_point deadline) {
  auto path = path_of(method);
  call_context context(calls);
  context.set_deadline(deadline);
  add_token(context, token);
  if (endpoints->size() > 1 && needs_leader(method, request))
    ask_for_leader(context);
  grpc::internal::RpcMethod rpc(path.c_str(), grpc::internal::RpcMethod::NORMAL_RPC);
  auto status = grpc::internal::BlockingUnaryCall<Message, Message, Message, Message>(
    on.get(), rpc, &context, request, &response);
  endpoints->on_end(on, status);
  return status;
}

bool client::impl::goes_on(rpc_method method, const grpc::Status& status, std::size_t tries) const {
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE || endpoints->size() == 1)
    return false;
  return did_nothing(status) || (is_repeatable(method) && tries < endpoints->size());
}

grpc::Status client::impl::call(rpc_method method, const Message& request, Message& response,
                                const std::string& token, nanoseconds timeout) {
  auto channel = connected(deadline_in(patience(timeout)));
  auto deadline = deadline_in(timeout);
  for (std::size_t tries = 1;; ++tries) {
    auto status = attempt(channel, method, request, response, token, deadline);
    if (status.ok() || !goes_on(method, status, tries))
      return status;
    if (tries % endpoints->size() == 0)
      std::this_thread::sleep_for(std::chrono::milliseconds{50}); // until a leader is elected
    channel = connected(std::min(deadline, deadline_in(patience(timeout))));
  }
}

auth_session::token client::impl::current_token(nanoseconds timeout) {
  if (options.session == nullptr)
    return {};
  const auto deadline = deadline_in(patience(timeout));
  auto token = options.session->get(deadline, [&](const auto& user, const auto& password) {
    return log_in(user, password, deadline);
  });
  if (!token)
    throw call_failed(status_deadline_exceeded, "Deadline Exceeded");
  return *std::move(token);
}

std::string client::impl::log_in(const std::string& user, const std::string& password,
                                 system_clock::time_point deadline) {
  pb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  pb::AuthenticateResponse response;
  for (;;) {
    const auto status =
      call(rpc_method::auth_authenticate, request, response, {}, deadline - system_clock::now());
    if (status.error_message() == dial::auth_not_enabled)
      return {};
    if (status.ok())
      break;
    // The server limits the number of passwords that wait to be checked.
    constexpr std::chrono::milliseconds backoff{100};
    if (status.error_message() != "etcdserver: too many requests"
        || deadline_in(backoff) > deadline)
      throw call_failed(status.error_code(), status.error_message());
    std::this_thread::sleep_for(backoff);
  }
  // gRPC aborts the process on such a header.
  if (!std::ranges::all_of(response.token(), [](char c) { return c >= ' ' && c <= '~'; }))
    throw call_failed(grpc::StatusCode::UNKNOWN, "the server's token is not printable ASCII");
  return response.token();
}

client::client(client_options options) : impl_(std::make_unique<impl>()) {
  // What gRPC would log reaches the user as the text of an error; its variable still turns it on.
  setenv("GRPC_VERBOSITY", "NONE", 0);
  impl_->options = std::move(options);
  if (impl_->options.endpoints.empty())
    throw command_failed(exit_bad_connection, "etcdclient: no available endpoints");
  impl_->options.load_credentials();
  std::vector<endpoint_choice::channel> channels;
  for (const auto& address : impl_->options.addresses())
    channels.push_back(make_channel(address, impl_->options));
  impl_->endpoints = std::make_shared<endpoint_choice>(std::move(channels));
  if (const auto& session = impl_->options.session; session == nullptr || session->has_logged_in())
    return;
  try {
    impl_->current_token(no_timeout);
  } catch (const call_failed& error) {
    throw login_failed(error);
  }
}

client::~client() = default;

const client_options& client::options() const {
  return impl_->options;
}

void client::call(rpc_method method, const Message& request, Message& response,
                  nanoseconds timeout) {
  const auto& session = impl_->options.session;
  const auto deadline = deadline_in(timeout);
  for (int retries = 0;; ++retries) {
    const auto token = impl_->current_token(timeout);
    const auto status = impl_->call(method, request, response, token.text, timeout);
    if (status.ok())
      return;
    // A user that a certificate names has no session, and an auth change fails its writes too.
    const bool retry = session != nullptr ? dial::is_token_error(status.error_message())
                                          : status.error_message() == dial::auth_old_revision;
    timeout = deadline - system_clock::now();
    if (!retry || retries == dial::max_token_retries || timeout <= nanoseconds::zero())
      throw call_failed(status.error_code(), status.error_message());
    if (session != nullptr)
      session->expire(token);
  }
}

std::unique_ptr<stream> client::open(rpc_method method, bool require_leader,
                                     std::optional<nanoseconds> timeout) {
  auto whole = timeout.value_or(no_timeout);
  auto deadline = deadline_in(whole);
  auto it = std::make_unique<stream::impl>(impl_->calls);
  it->path = path_of(method);
  it->endpoints = impl_->endpoints;
  it->session = impl_->options.session;
  it->token = impl_->current_token(whole);
  it->channel = impl_->connected(std::min(deadline, deadline_in(impl_->patience(whole))));
  add_token(it->context, it->token.text);
  if (require_leader)
    ask_for_leader(it->context);
  if (timeout)
    it->context.set_deadline(deadline);
  grpc::internal::RpcMethod rpc(it->path.c_str(), grpc::internal::RpcMethod::BIDI_STREAMING);
  it->calls.reset(
    grpc::internal::ClientReaderWriterFactory<grpc::ByteBuffer, grpc::ByteBuffer>::Create(
      it->channel.get(), rpc, &it->context));
  return std::make_unique<stream>(std::move(it));
}

void client::cancel() {
  impl_->calls->cancel();
}

} // namespace troupe::ctl
