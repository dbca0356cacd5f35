#include "actors/lab/store/node_mesh.hpp"

#include "actors/lab/core/node_runtime.hpp"
#include "actors/mesh/codec.hpp"

#include <caf/send.hpp>
#include <memory>
#include <string>
#include <troupe/lab/mesh.hpp>
#include <troupe/lab/store.hpp>
#include <utility>

namespace troupe::lab {

namespace detail {

namespace {

/// Sends frames as packets. A node's address is its name, and the link to it is its id.
class packet_transport final : public meshes::transport {
public:
  explicit packet_transport(node_runtime& node) : node_{node} {}

  void start(meshes::transport_sink sink) override {
    sink_ = sink;
    node_.links().set_frame_receiver([sink](const packet& incoming) {
      const auto content = std::make_shared<meshes::frame>();
      if (content->ParseFromArray(incoming.payload.data(),
                                  static_cast<int>(incoming.payload.size())))
        caf::anon_send(sink, meshes::frame_received{{incoming.from}, content});
    });
  }

  std::string address() const override {
    return node_.experiment().at(node_.settings().id).name;
  }

  void connect(const std::string& address) override {
    meshes::link_changed change{address, {node_.experiment().find_node(address).value_or(0)}};
    if (change.link.value == 0 || change.link.value > node_.experiment().nodes.size())
      change.failure = "not a node of this experiment";
    caf::anon_send(sink_, change);
  }

  bool send(meshes::link_id link, const meshes::frame& content,
            const meshes::tuple_type* payload) override {
    const auto bytes = content.SerializeAsString();
    // Traces and pictures show the user's message.
    const auto label =
      payload != nullptr
        ? meshes::decode(*payload, content.payload()).value_or(caf::message{})
        : caf::make_message(content.kind() == meshes::frame::RETRY ? caf::atom("retry")
                                                                   : caf::atom("error"));
    node_.host().send({.from = node_.settings().id,
                       .to = static_cast<node_id>(link.value),
                       .kind = packet_kind::frame,
                       .payload = {bytes.begin(), bytes.end()}},
                      label);
    return true;
  }

  bool is_flushed() const override {
    return true;
  }

private:
  node_runtime& node_;
  meshes::transport_sink sink_;
};

} // namespace

meshes::router_config router_config_of(const node_base& me, const mesh_options& options) {
  return {.options = options,
          .store = lab::connect(me, options.timeout),
          .network = std::make_unique<packet_transport>(me.runtime()),
          .run = me.generator()(),
          .log = [me](bool, const std::string& text) { me.note(text); },
          .wall_clock = [me] { return me.runtime().host().wall_clock(); }};
}

} // namespace detail

mesh_membership join_mesh(const node_base& me, const mesh_options& options, fencing guards) {
  auto config = detail::router_config_of(me, options);
  config.fencing = guards == fencing::on;
  return meshes::spawn_router(me.runtime().system(), std::move(config));
}

} // namespace troupe::lab
