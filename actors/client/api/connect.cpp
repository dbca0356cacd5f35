#include "actors/client/api/backend.hpp"
#include "actors/client/api/call_context.hpp"
#include "actors/client/transport/grpc_channel.hpp"

#include <algorithm>
#include <limits>
#include <troupe/client.hpp>

namespace troupe {

client client::connect(const client_options& options) try {
  if (options.endpoints.empty() || std::ranges::any_of(options.endpoints, &std::string::empty))
    throw kv::error{kv::error_code::invalid_argument,
                    "client_options::endpoints needs at least one endpoint, and no empty one"};
  const dial::tls_flags files{
    .ca = options.ca_file, .certificate = options.cert_file, .key = options.key_file};
  const auto addresses =
    dial::parse_addresses(options.endpoints, files.any(), dial::after_http::keep_default);
  for (std::size_t i = 0; i < addresses.size(); ++i)
    if (!addresses[i].is_well_formed())
      throw kv::error{kv::error_code::invalid_argument,
                      dial::malformed_endpoint(options.endpoints[i])};
  // The server enforces its own limit, which the client cannot know.
  clients::grpc_options settings{.max_request_bytes = std::numeric_limits<int>::max()};
  if (files.any() || std::ranges::any_of(addresses, &dial::address::tls))
    settings.credentials = dial::load_credentials(files);
  auto loop = clients::make_thread_loop();
  auto channels = clients::make_grpc_channels(loop, addresses, settings);
  return clients::make_client({std::move(loop), std::move(channels), clients::next_spread(),
                               clients::bounded(options.silence_timeout)},
                              options);
} catch (const dial::bad_tls_file& failure) {
  throw kv::error{kv::error_code::invalid_argument, failure.what()};
}

} // namespace troupe
