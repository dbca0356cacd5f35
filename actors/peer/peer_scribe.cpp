#include "actors/peer/peer_scribe.hpp"

#include "actors/peer/raft_codec.hpp"
#include "actors/runtime/log/log.hpp"

#include <caf/actor_registry.hpp>
#include <caf/callback.hpp>
#include <caf/io/basp/header.hpp>
#include <caf/io/basp/instance.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/network/stream.hpp>
#include <caf/make_counted.hpp>
#include <caf/scoped_execution_unit.hpp>
#include <caf/serializer.hpp>
#include <optional>
#include <utility>

namespace troupe::peer {

namespace {

using caf::io::network::default_multiplexer;
using caf::io::network::native_socket;
using caf::io::network::operation;
using caf::io::network::rw_state;

/// CAF's stream over a `peer_socket`, and its own I/O policy. The output is queued in the socket,
/// so the stream's write buffer only collects the broker's next message.
class peer_stream final : public caf::io::network::stream {
public:
  peer_stream(default_multiplexer& multiplexer, native_socket descriptor, peer_socket& socket)
      : stream(multiplexer, descriptor), socket_(socket) {}

  void handle_event(operation op) override {
    if (op != operation::write || socket_.flush())
      handle_event_impl(op, *this);
  }

  rw_state read_some(std::size_t& moved, native_socket, void* to, std::size_t size) {
    const auto result = socket_.read({static_cast<char*>(to), size});
    moved = result.value_or(0);
    return result ? rw_state::success : rw_state::failure;
  }

  /// Runs once the socket's queue is empty, and makes the stream stop polling for writability.
  static rw_state write_some(std::size_t& moved, native_socket, const void*, std::size_t) {
    moved = 0;
    return rw_state::indeterminate;
  }

  bool must_read_more(native_socket, std::size_t) const {
    return socket_.has_buffered_input();
  }

private:
  peer_socket& socket_;
};

class peer_scribe final : public caf::io::scribe {
public:
  peer_scribe(default_multiplexer& multiplexer, native_socket descriptor, host_and_port other_end,
              std::shared_ptr<wire> shared, std::shared_ptr<peer_socket> socket)
      : scribe(caf::io::network::conn_hdl_from_socket(descriptor)),
        other_end_(std::move(other_end)), wire_(std::move(shared)), socket_(std::move(socket)),
        stream_(multiplexer, descriptor, *socket_) {
    socket_->on_full([&multiplexer, alive = alive_] {
      multiplexer.post([alive] {
        if (auto* self = *alive; self != nullptr && !self->detached())
          self->stream_.force_empty_write(self);
      });
    });
  }

  ~peer_scribe() override {
    *alive_ = nullptr;
    socket_->close();
    wire_->release();
  }

  void configure_read(caf::io::receive_policy::config config) override {
    // The broker asks for as many bytes as the other end has announced.
    if (!wire_->admit(config.second))
      return;
    stream_.configure_read(config);
    if (!std::exchange(launched_, true))
      stream_.start(this);
  }

  /// Gets a header and its payload in turn. Without BASP workers the broker delivers a message
  /// before it returns, so `deliver_directly` overtakes none.
  bool consume(caf::execution_unit* context, const void* bytes, std::size_t size) override {
    const std::string_view received{static_cast<const char*>(bytes), size};
    if (!std::exchange(expects_payload_, false) && !detached()) {
      if (const auto header = std::exchange(compressed_header_, std::nullopt)) {
        deliver_compressed(*header, received, context);
        configure_read(caf::io::receive_policy::exactly(caf::io::basp::header_size));
        return true;
      }
      const auto header = raft_codec::decode_header(received);
      if (header.flags == raft_codec::compressed_flag && header.payload_len > 0) {
        compressed_header_ = header;
        configure_read(caf::io::receive_policy::exactly(header.payload_len));
        return true;
      }
      if (deliver_directly(header, context))
        return true;
      expects_payload_ = header.payload_len > 0;
    }
    return scribe::consume(context, bytes, size);
  }

  void ack_writes(bool enable) override {
    stream_.ack_writes(enable);
  }

  std::vector<char>& wr_buf() override {
    return stream_.wr_buf();
  }

  std::vector<char>& rd_buf() override {
    return stream_.rd_buf();
  }

  void graceful_shutdown() override {
    stream_.graceful_shutdown();
    detach(&stream_.backend(), false);
  }

  void flush() override {
    if (!wr_buf().empty())
      socket_->send(std::exchange(wr_buf(), {}));
  }

  std::string addr() const override {
    return other_end_.host;
  }

  std::uint16_t port() const override {
    return other_end_.port;
  }

  void add_to_loop() override {
    stream_.activate(this);
  }

  void remove_from_loop() override {
    stream_.passivate();
  }

private:
  /// Delivers a one-way message of `raft_codec` whose payload has arrived with its header. Returns
  /// false, and leaves the payload to the broker, for any other message.
  bool deliver_directly(const caf::io::basp::header& header, caf::execution_unit* context) {
    const auto payload = socket_->buffered_input().substr(0, header.payload_len);
    if (header.operation != caf::io::basp::message_type::direct_message || header.flags != 0
        || header.operation_data != caf::make_message_id().integer_value()
        || payload.size() < header.payload_len || !wire_->admit(payload.size()))
      return false;
    auto content = raft_codec::decode(payload);
    if (content.empty() || !deliver(header, std::move(content), context))
      return false;
    socket_->skip(payload.size());
    return true;
  }

  /// The limit of the wire holds for the plain size too. A malformed payload ends the connection.
  void deliver_compressed(const caf::io::basp::header& header, std::string_view payload,
                          caf::execution_unit* context) {
    const auto plain = storage::batch_compressor::decompress(payload);
    if (!wire_->admit(plain.size()))
      return;
    if (auto content = raft_codec::decode(plain); !content.empty()) {
      deliver(header, std::move(content), context);
      return;
    }
    log::warn("closed peer connection after a malformed compressed message",
              {{"remote-addr", to_string(other_end_)}});
    wire_->hang_up();
  }

  /// Returns false if the sender or the receiver is unknown.
  bool deliver(const caf::io::basp::header& header, caf::message content,
               caf::execution_unit* context) {
    auto& broker = static_cast<caf::io::basp_broker&>(*parent());
    auto sender =
      broker.proxies().get(broker.instance.tbl().lookup_direct(hdl()), header.source_actor);
    const auto receiver = broker.home_system().registry().get(header.dest_actor);
    if (!sender || !receiver)
      return false;
    receiver->enqueue(std::move(sender), caf::make_message_id(), std::move(content), context);
    return true;
  }

  host_and_port other_end_;
  std::shared_ptr<wire> wire_;
  std::shared_ptr<peer_socket> socket_;
  /// Points to this scribe until it is destroyed. Dereferenced only on the I/O thread.
  std::shared_ptr<peer_scribe*> alive_ = std::make_shared<peer_scribe*>(this);
  bool launched_ = false;
  bool expects_payload_ = false;
  /// Set while its payload is read. The broker sees neither.
  std::optional<caf::io::basp::header> compressed_header_;
  peer_stream stream_;
};

} // namespace

caf::io::scribe_ptr make_peer_scribe(default_multiplexer& multiplexer, connection from,
                                     std::shared_ptr<wire> shared,
                                     std::shared_ptr<peer_socket>* socket) {
  const auto descriptor = from.socket.release();
  auto made = std::make_shared<peer_socket>(descriptor, std::move(from.tls), shared);
  if (socket != nullptr)
    *socket = made;
  return caf::make_counted<peer_scribe>(multiplexer, descriptor, std::move(from.other_end),
                                        std::move(shared), std::move(made));
}

std::vector<char> encode_for_peer(const caf::actor_control_block& sender,
                                  const caf::actor_control_block& receiver,
                                  const caf::message& content, std::size_t size_hint,
                                  storage::batch_compressor* compressor) {
  namespace basp = caf::io::basp;
  constexpr std::size_t header_and_type_names = 256;
  const auto one_way = caf::make_message_id().integer_value();
  basp::header header{
    basp::message_type::direct_message, 0, 0, one_way, sender.id(), receiver.id()};
  std::vector<char> bytes;
  if (raft_codec::encode(header, content, bytes, compressor))
    return bytes;
  const std::vector<caf::strong_actor_ptr> no_stages;
  auto payload = caf::make_callback(
    [&](caf::serializer& sink) -> caf::error { return sink(no_stages, content); });
  caf::scoped_execution_unit context{sender.home_system};
  bytes.reserve(header_and_type_names + size_hint);
  basp::instance::write(&context, bytes, header, &payload);
  return bytes;
}

} // namespace troupe::peer
