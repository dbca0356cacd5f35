#include "actors/lab/core/link_table.hpp"

#include "actors/mesh/exact_codec.hpp"
#include "actors/scheduler/callback_actor.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/detail/pretty_type_name.hpp>
#include <caf/uniform_type_info_map.hpp>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// Returns the name of a user's type without its namespaces and template arguments.
std::string short_name(const std::type_info& type) {
  auto name = caf::detail::pretty_type_name(type);
  name.resize(std::min(name.size(), name.find('<')));
  return name.substr(name.find_last_of(".:") + 1);
}

std::string element_text(const caf::actor_system& system, const caf::message& content,
                         std::size_t index) {
  if (content.match_element<caf::atom_value>(index))
    return to_string(content.get_as<caf::atom_value>(index));
  if (content.match_element<caf::error>(index))
    return system.render(content.get_as<caf::error>(index));
  auto text = content.stringify(index);
  const auto* type = content.type(index).second;
  if (type == nullptr)
    return text;
  auto name = short_name(*type);
  if (text == "<unprintable>")
    return name;
  // An `inspect` without `caf::meta::type_name` prints only the fields.
  const bool is_named = text == name || (text.ends_with(')') && text.front() != '(');
  return is_named ? text : with_arguments(name, text);
}

} // namespace

std::string label_of(const caf::actor_system& system, packet_kind kind,
                     const caf::message& content) {
  const bool has_name = content.size() > 1 && content.match_element<caf::atom_value>(0);
  std::string text;
  for (std::size_t i = has_name ? 1 : 0; i < content.size(); ++i)
    text += (text.empty() ? "" : ", ") + element_text(system, content, i);
  if (has_name)
    text = with_arguments(element_text(system, content, 0), text);
  const bool is_anonymous =
    content.empty()
    || (content.type(0).second == nullptr && !content.match_element<caf::atom_value>(0));
  if (is_anonymous)
    return with_arguments(kind == packet_kind::response ? "response" : "message", text);
  return text;
}

link_table::link_table(caf::actor_system& system, node_host& host, node_id local, node_id nodes,
                       std::uint64_t first_request)
    : system_{system}, host_{host}, local_{local}, next_request_{first_request} {
  for (node_id remote = 1; remote <= nodes; ++remote)
    links_.push_back(make_callback_actor(
      system, [this, remote](auto& element, caf::execution_unit*) { send(remote, element); }));
}

void link_table::set_receiver(caf::strong_actor_ptr receiver) {
  // Actors may end with their last handle, which must not happen under the lock.
  decltype(requests_) dropped;
  if (!receiver)
    set_frame_receiver({});
  const std::scoped_lock lock{mutex_};
  if (!receiver)
    dropped.swap(requests_);
  receiver_.swap(receiver);
}

void link_table::set_frame_receiver(std::function<void(const packet&)> receiver) {
  const std::scoped_lock lock{mutex_};
  frame_receiver_.swap(receiver);
}

node_id link_table::node_of(const caf::strong_actor_ptr& actor) const {
  const auto found = std::find(links_.begin(), links_.end(), actor);
  return found == links_.end() ? 0 : static_cast<node_id>(found - links_.begin() + 1);
}

void link_table::send(node_id remote, caf::mailbox_element& element) {
  // The exception also keeps the caller from waiting for the response.
  if (element.mid.is_request() && element.sender
      && element.sender->get()->getf(caf::abstract_actor::is_blocking_flag))
    throw std::logic_error{"a request from a scoped or blocking actor would block the node; use "
                           "self->request(...).then(...)"};
  packet outgoing{.from = local_, .to = remote};
  {
    decltype(requests_)::node_type oldest;
    const std::scoped_lock lock{mutex_};
    if (!receiver_)
      return;
    if (element.mid.is_response()) {
      outgoing.kind = packet_kind::response;
      outgoing.request = element.mid.request_id().integer_value();
    } else if (element.mid.is_request() && element.sender) {
      outgoing.kind = packet_kind::request;
      outgoing.request = next_request_++;
      requests_[outgoing.request] = {element.sender, element.mid.response_id()};
      if (requests_.size() > max_requests)
        oldest = requests_.extract(requests_.begin());
    }
  }
  auto content = element.move_content_to_message();
  const auto& types = system_.types();
  for (std::size_t i = 0; i < content.size(); ++i)
    if (types.portable_name(content.type(i)) == types.default_type_name())
      return host_.fail("cannot send " + short_name(*content.type(i).second)
                        + ": it has no inspect, or is in no node's interface");
  const auto bytes = meshes::serialize_exactly(
    system_.dummy_execution_unit(), [&](caf::serializer& sink) { return sink(content); });
  if (!bytes)
    return host_.fail("cannot serialize " + label_of(system_, outgoing.kind, content) + ": "
                      + system_.render(bytes.error()));
  outgoing.payload.assign_range(*bytes);
  host_.send(std::move(outgoing), content);
}

void link_table::receive(const packet& incoming) {
  requester target;
  {
    const std::scoped_lock lock{mutex_};
    if (incoming.kind == packet_kind::frame)
      return frame_receiver_ ? frame_receiver_(incoming) : void();
    if (incoming.kind != packet_kind::response)
      target = {receiver_,
                caf::make_message_id(incoming.kind == packet_kind::request ? incoming.request : 0)};
    else if (auto found = requests_.extract(incoming.request))
      target = std::move(found.mapped());
  }
  if (!target.actor)
    return;
  caf::message content;
  if (const auto error = meshes::deserialize_exactly(
        system_.dummy_execution_unit(), std::string_view{incoming.payload},
        [&](caf::deserializer& source) { return source(content); }))
    return host_.fail("cannot read a message from node " + std::to_string(incoming.from) + ": "
                      + system_.render(error));
  target.actor->enqueue(link_to(incoming.from), target.id, std::move(content), nullptr);
}

} // namespace troupe::lab::detail
