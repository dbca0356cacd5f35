#include "actors/mesh/name_table.hpp"

#include "actors/mesh/codec.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe::meshes {

void name_table::publish(const publish_actor& request) {
  const auto number = ++last_number_;
  const mesh_key key{mesh_key::section::names, request.name,
                     fmt::format("{}-{}", context_.run, number)};
  const auto actor = std::make_shared<hosted_actor>(nullptr, "");
  actor->handle = request.actor;
  published_.emplace(number, publication{key, request.interface, actor});
  auto record = context_.own_record();
  record.set_actor(number);
  for (const auto& each : request.interface->signatures)
    record.add_signatures(each.hash);
  registrar_.want(key, record);
  context_.on_exit(request.actor, [this, number](const caf::error&) {
    if (const auto ended = published_.extract(number)) {
      registrar_.drop(ended.mapped().key);
      calls_.fail_all(*ended.mapped().actor, kv::error_code::actor_not_found,
                      "the actor has ended");
    }
  });
}

void name_table::serve(link_id link, const frame& request) {
  const auto found = published_.find(request.actor());
  if (request.run() != context_.run || found == published_.end())
    return calls_.refuse(link, request, kv::error_code::actor_not_found,
                         "the actor or its process has ended; resolve the name again");
  calls_.serve(link, request, *found->second.interface, [&] { return found->second.actor; });
}

void name_table::unpublish_all() {
  for (const auto& [number, each] : std::exchange(published_, {}))
    registrar_.drop(each.key);
}

void name_table::resolve(const resolve_name& request, caf::response_promise promise) {
  if (lookups_.size() - subscriptions_ >= context_.options.max_requests)
    return promise.deliver(refusal(kv::error_code::overloaded, "too many lookups are in progress"));
  const lookup_id id{request.name, ++last_number_};
  lookups_[id] = {.interface = request.interface, .promise = std::move(promise)};
  update(id);
  if (!lookups_.contains(id) || request.max_wait == kv::forever)
    return;
  context_.after(request.max_wait, [this, id] {
    if (auto expired = lookups_.extract(id))
      expired.mapped().promise.deliver(
        context_.keys.revision() == 0
          ? refusal(kv::error_code::unavailable,
                    "the names are not loaded yet" + context_.store_problem)
          : refusal(kv::error_code::actor_not_found,
                    fmt::format("no actor has the name {:?}{}", id.first, context_.store_problem)));
  });
}

void name_table::subscribe(const subscribe_to_name& request) {
  const lookup_id id{request.name, ++last_number_};
  lookups_[id] = {.interface = request.interface, .subscriber = request.subscriber};
  ++subscriptions_;
  context_.on_exit(request.subscriber,
                   [this, id](const caf::error&) { subscriptions_ -= lookups_.erase(id); });
  update(id);
}

void name_table::on_changed(const std::optional<std::string>& name) {
  for (auto it = lookups_.lower_bound({name.value_or(""), 0});
       it != lookups_.end() && (!name || it->first.first == name);)
    update(lookup_id{(it++)->first});
}

void name_table::cancel() {
  for (auto& [id, each] : std::exchange(lookups_, {}))
    each.promise.deliver(refusal(kv::error_code::canceled, "this process has left the mesh"));
}

name_table::matches name_table::find(const std::string& name,
                                     const interface_type& interface) const {
  if (interface.signatures.empty())
    return {{}, "each message of the interface has an unsafe message type"};
  matches result;
  for (const auto* entry : context_.keys.list(mesh_key::section::names, name)) {
    const auto& record = entry->record;
    const auto missing = std::ranges::find_if(interface.signatures, [&](const signature& each) {
      return std::count(record.signatures().begin(), record.signatures().end(), each.hash) == 0;
    });
    if (missing != interface.signatures.end())
      result.mismatch = fmt::format("the interface of {:?} at {} lacks {}", name, record.address(),
                                    describe(*missing));
    else if (record.actor() != 0)
      result.actors.push_back({name, {}, record.address(), record.run(), record.actor()});
  }
  return result;
}

void name_table::update(const lookup_id& id) {
  auto& asked = lookups_.at(id);
  if (context_.keys.revision() == 0 || asked.is_busy)
    return;
  const auto found = find(id.first, *asked.interface);
  if (asked.subscriber)
    return send_listing(id, asked, found);
  if (!found.actors.empty())
    asked.promise.deliver(asked.interface->make_handle(
      make_proxy(context_.inbox, found.actors.back(), asked.interface)));
  else if (!found.mismatch.empty())
    asked.promise.deliver(refusal(kv::error_code::wrong_interface, found.mismatch));
  else
    return;
  lookups_.erase(id);
}

void name_table::send_listing(const lookup_id& id, lookup& subscription, const matches& found) {
  if (!found.mismatch.empty())
    context_.report("left an actor out of a listing: " + found.mismatch);
  auto& listed = subscription.listed;
  std::map<destination, caf::strong_actor_ptr> current;
  std::vector<caf::strong_actor_ptr> handles;
  for (const auto& to : found.actors) {
    current[to] = listed && listed->contains(to)
                    ? listed->at(to)
                    : make_proxy(context_.inbox, to, subscription.interface);
    handles.push_back(current[to]);
  }
  if (listed == current)
    return;
  listed = std::move(current);
  subscription.is_busy = true;
  const auto on_handled = [this, id](const caf::message& response) {
    if (response.match_elements<caf::error>()
        && response.get_as<caf::error>(0) == caf::sec::unexpected_message)
      context_.report(fmt::format("a subscriber of {:?} has no handler for the listing", id.first));
    if (const auto it = lookups_.find(id); it != lookups_.end()) {
      it->second.is_busy = false;
      update(id);
    }
  };
  context_.request(subscription.subscriber, subscription.interface->make_listing(id.first, handles),
                   on_handled);
}

} // namespace troupe::meshes
