#pragma once

#include <caf/io/accept_handle.hpp>
#include <caf/io/fwd.hpp>
#include <cstddef>

namespace troupe {

/// The most that one `new_data_msg` of a client holds.
inline constexpr std::size_t client_read_bytes = 65'536;

/// Has `broker` accept on a listening socket, which it then owns. Unlike CAF's own, the accepted
/// connections stay open for writing when the client closes its sending side: each read at the end
/// of the input yields an empty `new_data_msg`, until the broker halts or closes the connection.
/// @pre `broker` runs on CAF's default multiplexer.
caf::io::accept_handle add_client_doorman(caf::io::abstract_broker& broker, int descriptor);

} // namespace troupe
