#pragma once

#include "apps/troupectl/client.hpp"

#include <grpcpp/grpcpp.h>

namespace troupe::ctl {

/// Creates a gRPC channel to one endpoint. With TLS, every connection of the channel verifies the
/// server, and `options.credentials` must be loaded.
std::shared_ptr<grpc::Channel> make_channel(const dial::address& to, const client_options& options);

/// Returns why TLS keeps a channel to `to` from connecting, or an empty string if TLS is not the
/// cause. gRPC does not report the cause, so this opens a connection of its own. It sends no
/// request, and takes at most two seconds.
std::string diagnose_tls(const dial::address& to, const client_options& options);

} // namespace troupe::ctl
