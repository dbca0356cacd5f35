#pragma once

#include "actors/node/embedded/port.hpp"

#include <memory>
#include <span>
#include <troupe/client.hpp>

namespace troupe {

/// Returns a client that fails over between members in this process. `ports` must not be empty. The
/// client is trusted unless `options` name a user.
client connect_embedded(std::span<const std::shared_ptr<const embedded::port>> ports,
                        const client_options& options);

} // namespace troupe
