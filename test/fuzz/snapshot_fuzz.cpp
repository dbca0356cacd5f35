// Fuzzes a snapshot in transit. An input is a series of peer messages, each after a byte with its
// kind. The sender reads only inside its files, and the receiver writes only inside its directory
// and completes only a whole state.

#include "actors/sim/core/simulated_disk.hpp"
#include "actors/snapshot/receiver_core.hpp"
#include "actors/snapshot/sender_core.hpp"
#include "messages/ensure.hpp"
#include "storage/checkpoint/incoming_state.hpp"
#include "test/fuzz/encoded_seeds.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <cstdint>
#include <filesystem>

namespace {

using namespace troupe;
using namespace troupe::snapshot;

enum class kind : std::uint8_t { offer, chunk, request, end, tick, wanted };

const std::string directory = "/data/incoming";
constexpr member_id leader{1};
constexpr member_id follower{2};
const checkpoint state{{{1}, {9}}, {{"1.sst", 20, 0}, {"CURRENT", 3, 0}, {"empty", 0, 0}}};

/// Both ends of a transfer, as their actors drive the cores.
class transfer {
public:
  /// The messages that the two ends have sent, in the format of an input.
  std::vector<char> sent;

  /// Handles the first message, and returns its size; 0 if it is malformed.
  std::size_t deliver(std::string_view input) {
    caf::binary_deserializer source{nullptr, input.data() + 1, input.size() - 1};
    receiver_output received;
    sender_output offered;
    const auto with = [&](auto message, const auto& handle) {
      if (source(message))
        input = {};
      else
        handle(message);
    };
    switch (static_cast<kind>((input[0] & 0xff) % 6)) {
    case kind::offer:
      with(snapshot_offer{}, [&](const auto& x) { receiver_.on(x, {3}, received); });
      break;
    case kind::chunk:
      with(snapshot_chunk{}, [&](const auto& x) { receiver_.on(x, received); });
      break;
    case kind::request:
      with(snapshot_request{}, [&](const auto& x) { sender_.on(x, offered); });
      break;
    case kind::end:
      with(snapshot_end{}, [&](const auto& x) { sender_.on(x, offered); });
      break;
    case kind::tick:
      receiver_.on_tick(received);
      sender_.on_tick(offered);
      break;
    case kind::wanted:
      sender_.on(snapshot_wanted{follower, {5}}, offered);
    }
    carry_out(received);
    carry_out(offered);
    return input.empty() ? 0 : input.size() - source.remaining();
  }

private:
  void send(kind which, auto message) {
    sent.push_back(static_cast<char>(which));
    ensure(!caf::binary_serializer{nullptr, sent}(message), "a message can be serialized");
  }

  void carry_out(sender_output& out) {
    if (out.prepare)
      sender_.on_prepared(state, out);
    for (const auto& [to, offer] : out.offers)
      send(kind::offer, offer);
    for (const auto& piece : out.to_read) {
      const auto bytes = state.files.at(piece.file).bytes;
      ensure(piece.offset < bytes && piece.bytes <= bytes - piece.offset, "a read is in its file");
      send(kind::chunk, snapshot_chunk{leader, piece.transfer, piece.file, piece.offset, 0,
                                       blob{std::string(piece.bytes, 'x')}});
    }
  }

  void carry_out(receiver_output& out) {
    if (out.begin)
      incoming_.begin(files_ = out.begin->what.files, out.begin->kept);
    for (const auto& piece : out.to_write)
      incoming_.write(piece.file, piece.offset, piece.content.view());
    for (std::size_t i = 0; i < out.to_check.size(); ++i)
      receiver_.on_checked(out.to_check[i], incoming_.check(out.to_check[i]), out);
    for (const auto& path : disk_.paths())
      ensure(std::filesystem::path{path}.lexically_normal().parent_path() == directory,
             "every file is in the directory");
    if (out.complete) {
      ensure(disk_.paths().size() == files_.size(), "a state has only the offered files");
      for (const auto& file : files_)
        ensure(disk_.contents(directory + "/" + file.name).size() == file.bytes
                 && file.checksum == 0,
               "a complete state has every byte");
    }
    for (const auto& request : out.requests)
      send(kind::request, request);
    if (out.end)
      send(kind::end, out.end->second);
  }

  sender_core sender_{leader, 7, {.offer_ticks = 2, .patience_ticks = 5, .restart_ticks = 9}};
  receiver_core receiver_{
    follower, {.chunk_bytes = 8, .chunks_at_first = 2, .retry_ticks = 2, .patience_ticks = 6}};
  sim::simulated_disk disk_{1};
  storage::incoming_state incoming_{disk_, directory};
  std::vector<snapshot_file> files_;
};

} // namespace

/// A whole transfer.
std::vector<std::string> encoded_seeds() {
  transfer both;
  both.sent = {static_cast<char>(kind::wanted)};
  for (std::size_t done = 0; done < both.sent.size();)
    done += both.deliver(std::string{both.sent.data() + done, both.sent.size() - done});
  return {{both.sent.begin(), both.sent.end()}};
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view input{reinterpret_cast<const char*>(data), size};
  transfer both;
  for (std::size_t used = 1; used > 0 && !input.empty(); input.remove_prefix(used))
    used = both.deliver(input);
  return 0;
}
