#include "apps/troupe-bench/load/object_source.hpp"

#include <utility>

namespace troupe::bench {

object_source::object_source(std::string prefix, std::uint64_t objects, object_text text,
                             std::vector<verb> cycle)
    : space_{std::move(prefix), 32, 0}, objects_{objects}, text_{std::move(text)},
      cycle_{std::move(cycle)} {}

rpc_method object_source::method() const {
  return method_;
}

object_source::operation object_source::next_operation(std::uint64_t call) {
  const auto kind = call < objects_ ? verb::create : cycle_[(call - objects_) % cycle_.size()];
  if (kind == verb::create || unused_.empty())
    return {verb::create, {.number = next_number_++}};
  const auto found = kind == verb::update_recent ? unused_.end() - 1 : unused_.begin();
  const auto target = *found;
  unused_.erase(found);
  return {kind, target};
}

void object_source::request(std::uint64_t call, std::string& to) {
  if (!in_flight_.contains(call)) // a call is repeated after its token has expired
    in_flight_[call] = next_operation(call);
  const auto& [kind, target] = in_flight_[call];
  const auto key = space_.key(target.number);
  method_ = kind == verb::get ? rpc_method::kv_range : rpc_method::kv_txn;
  if (kind == verb::get)
    encode_range(key, "", 0, false, to);
  else if (kind == verb::remove)
    encode_compare_and_put(key, target.mod_revision, std::nullopt, to);
  else
    encode_compare_and_put(key, target.mod_revision,
                           text_.value(space_.position(target.number), target.version + 1), to);
}

std::string object_source::judge(std::uint64_t call, std::string_view answer, instant, instant) {
  const auto [kind, target] = in_flight_.at(call);
  in_flight_.erase(call);
  if (kind == verb::get) {
    unused_.push_back(target);
    const auto* read = decoder_.range(answer);
    if (read == nullptr || read->kvs.size() != 1 || read->kvs[0].mod_revision != target.mod_revision
        || !has_expected_value(read->kvs[0]))
      return "a get did not return the last write";
    return {};
  }
  const auto* update = decoder_.compare_and_put(answer);
  if (update == nullptr || !update->succeeded)
    return "a transaction did not find the revision of the last write";
  writes_.push_back({update->mod_revision, target.mod_revision, kind == verb::remove});
  if (kind != verb::remove)
    unused_.push_back({target.number, target.version + 1, update->mod_revision});
  return {};
}

bool object_source::has_expected_value(const key_value& kv) const {
  // Generating whole values would take CPU from the servers.
  const auto number = space_.number_of(kv.key);
  return number && kv.value.size() == text_.size()
         && kv.value.starts_with(text_.id(space_.position(*number), kv.version));
}

key_digest object_source::digest_at(std::int64_t revision) const {
  key_digest result;
  for (const auto& each : writes_)
    if (each.revision <= revision)
      result.replace(each.replaced_revision, each.deleted ? 0 : each.revision);
  return result;
}

} // namespace troupe::bench
