// Encodes and decodes the peer messages of every write and read: appends, forwarded requests and
// their responses. The bytes are those of CAF's serializers, which take several times as many
// instructions and remain in use for all other messages.

#pragma once

#include "storage/batch_compressor.hpp"

#include <caf/io/basp/header.hpp>
#include <caf/message.hpp>
#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe::peer::raft_codec {

/// In a header's flags: the payload is compressed by a `batch_compressor`. CAF does not use the
/// bit.
inline constexpr std::uint8_t compressed_flag = 0x80;

/// Writes `header`, with the right payload length, and the payload for `content` to the empty
/// `out`. Returns false, and writes nothing, for any other type of message. Without a
/// `compressor`, the payload is plain.
bool encode(caf::io::basp::header header, const caf::message& content, std::vector<char>& out,
            storage::batch_compressor* compressor = nullptr);

/// @pre `bytes` has the size of a header.
caf::io::basp::header decode_header(std::string_view bytes);

/// Returns an empty message for any other type, and if the payload is malformed.
caf::message decode(std::string_view payload);

} // namespace troupe::peer::raft_codec
