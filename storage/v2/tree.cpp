#include "storage/v2/tree.hpp"

#include "messages/ensure.hpp"

#include <utility>

namespace troupe::v2 {

namespace {

/// 2000-01-01. As in etcd, an earlier expiration time means no TTL.
constexpr std::int64_t earliest_expiration = 946'684'800'000'000'000;

/// The value in the expiration index of a directory that is too large to expire with one event.
constexpr std::string_view oversized_mark = "oversized";

/// The approximate memory for one record in the open batch, besides its bytes.
constexpr std::size_t record_overhead_bytes = 200;

std::int64_t expiration_of(const Request& request) {
  return request.expiration() < earliest_expiration ? 0 : request.expiration();
}

failure compare_node(const Request& request, const Node& node) {
  if (node.dir())
    return {Result::NOT_A_FILE, node.key()};
  std::string cause;
  if (!request.prev_value().empty() && request.prev_value() != node.value())
    cause = "[" + request.prev_value() + " != " + node.value() + "]";
  if (request.prev_index() != 0 && request.prev_index() != node.modified_index())
    cause += (cause.empty() ? "[" : " [") + std::to_string(request.prev_index())
             + " != " + std::to_string(node.modified_index()) + "]";
  return {cause.empty() ? Result::NONE : Result::COMPARE_FAILED, cause};
}

} // namespace

tree::tree(mvcc::store& store, tree_limits limits)
    : store_(store), limits_(limits), history_(store, limits.history_bytes) {
  refresh_next_expiration();
}

Result tree::apply(const Request& request) {
  ensure(is_write(request), "only v2 writes are proposed");
  has_entries_ = true;
  Result result;
  change done;
  if (auto failed = execute(request, done)) {
    ++counts_of(request.op()).fail;
    result.set_error(failed.error);
    result.set_cause(std::move(failed.cause));
  } else {
    ++counts_of(request.op()).success;
    *result.mutable_event() = done.event;
    record(std::move(done));
  }
  result.set_index(history_.index());
  return result;
}

outcome_counts& tree::counts_of(Request::Op op) {
  switch (op) {
  case Request::SET:
    return counts_.sets;
  case Request::UPDATE:
    return counts_.updates;
  case Request::COMPARE_AND_SWAP:
    return counts_.compare_and_swaps;
  case Request::DELETE:
    return counts_.deletes;
  case Request::COMPARE_AND_DELETE:
    return counts_.compare_and_deletes;
  default:
    return counts_.creates;
  }
}

failure tree::execute(const Request& request, change& out) {
  if (auto failed = check_path(request))
    return failed;
  const auto path = path_of(request);
  if (request.op() == Request::CREATE_IN_ORDER) {
    auto name = std::to_string(history_.index() + 1);
    name.insert(0, in_order_digits - name.size(), '0');
    return create(request, std::string{path} + '/' + name, out.event);
  }
  // For compare-and-delete, etcd reports that the root is not a file.
  if (path.empty() && request.op() != Request::COMPARE_AND_DELETE)
    return {Result::ROOT_IS_READ_ONLY, "/"};
  switch (request.op()) {
  case Request::SET:
  case Request::CREATE:
    return create(request, path, out.event);
  case Request::UPDATE:
  case Request::COMPARE_AND_SWAP:
    return update(request, path, out.event);
  default:
    return remove(request, path, out);
  }
}

// A set replaces an existing file by a new node, with a new created index.
failure tree::create(const Request& request, std::string_view path, Event& event) {
  const bool replaces = request.op() == Request::SET;
  const bool refresh = replaces && request.refresh();
  const auto index = history_.index() + 1;
  Node previous;
  auto missing = find_node(store_, path, previous);
  if (missing && (missing.error != Result::KEY_NOT_FOUND || refresh))
    return missing;
  if (!missing && (!replaces || previous.dir()))
    return {replaces ? Result::NOT_A_FILE : Result::KEY_EXISTS, std::string{path}};

  auto& node = *event.mutable_node();
  node.set_created_index(index);
  node.set_modified_index(index);
  if (missing) {
    node.set_dir(true);
    for (auto parent = parent_of(path); parent.size() >= missing.cause.size();
         parent = parent_of(parent)) {
      node.set_key(parent.data(), parent.size());
      put_node(node);
    }
  }
  node.set_key(path.data(), path.size());
  node.set_dir(request.dir());
  if (!request.dir())
    node.set_value(refresh ? previous.value() : request.value());
  node.set_expiration(expiration_of(request));
  put_node(node);
  move_expiration(path, previous.expiration(), node.expiration());
  event.set_action(replaces ? Event::SET : Event::CREATE);
  event.set_refresh(refresh);
  if (!missing)
    *event.mutable_prev_node() = std::move(previous);
  return {};
}

failure tree::update(const Request& request, std::string_view path, Event& event) {
  const bool compares = request.op() == Request::COMPARE_AND_SWAP;
  auto& previous = *event.mutable_prev_node();
  if (auto missing = find_node(store_, path, previous))
    return missing;
  if (auto mismatch = compares ? compare_node(request, previous) : failure{})
    return mismatch;
  if (previous.dir() && !request.value().empty())
    return {Result::NOT_A_FILE, previous.key()};

  const auto index = history_.index() + 1;
  auto& node = *event.mutable_node();
  node.set_key(previous.key());
  node.set_dir(previous.dir());
  if (!previous.dir())
    node.set_value(request.refresh() ? previous.value() : request.value());
  node.set_expiration(expiration_of(request));
  node.set_created_index(previous.created_index());
  // As in etcd, a directory keeps its modified index, and only the event has the new one.
  node.set_modified_index(previous.dir() ? previous.modified_index() : index);
  put_node(node);
  node.set_modified_index(index);
  move_expiration(path, previous.expiration(), node.expiration());
  event.set_action(compares ? Event::COMPARE_AND_SWAP : Event::UPDATE);
  event.set_refresh(request.refresh());
  return {};
}

failure tree::remove(const Request& request, std::string_view path, change& out) {
  const bool compares = request.op() == Request::COMPARE_AND_DELETE;
  auto& previous = *out.event.mutable_prev_node();
  if (auto missing = find_node(store_, path, previous))
    return missing;
  if (auto mismatch = compares ? compare_node(request, previous) : failure{})
    return mismatch;
  descendants below;
  if (previous.dir() && !request.recursive()) {
    if (!request.dir())
      return {Result::NOT_A_FILE, previous.key()};
    if (!collect(path, 0, below))
      return {Result::DIRECTORY_NOT_EMPTY, previous.key()};
  } else if (previous.dir() && !collect(path, limits_.removed_nodes, below)) {
    return {Result::INVALID_FIELD, "the directory holds more than "
                                     + std::to_string(limits_.removed_nodes) + " nodes or "
                                     + std::to_string(limits_.removed_path_bytes)
                                     + " bytes of keys; delete it in parts, or give it a TTL"};
  }
  out.event.set_action(compares ? Event::COMPARE_AND_DELETE : Event::DELETE);
  erase_tree(std::move(below), out);
  return {};
}

void tree::expire(std::int64_t now) {
  has_entries_ = true;
  backlog_ = false;
  // The limits count from here, because members cut their batches at different entries.
  const auto bytes_before = pending_bytes_;
  std::size_t nodes = 0;
  std::string value;
  while (seek_expiration(value) && decode_expiration_key(expirations_from_).time <= now) {
    backlog_ =
      nodes >= limits_.expiry_nodes || pending_bytes_ - bytes_before >= limits_.expiry_bytes;
    if (backlog_)
      return;
    nodes += expire_node(std::string{expirations_from_}, value == oversized_mark);
  }
}

// An oversized directory expires from its leaves up, with an event for each node. The mark spares
// later entries the scan that found its size.
std::size_t tree::expire_node(const std::string& key, bool oversized) {
  const auto path = decode_expiration_key(key).path;
  descendants below;
  if (collect(path, oversized ? limits_.expiry_nodes : limits_.removed_nodes, below)) {
    const auto nodes = below.paths.size() + 1;
    record_expiry(path, std::move(below));
    return nodes;
  }
  if (!oversized)
    store_.put(storage::family::v2, key, oversized_mark);
  const auto bytes_before = pending_bytes_;
  std::size_t nodes = 0;
  while (nodes < below.paths.size() && nodes < limits_.expiry_nodes
         && pending_bytes_ - bytes_before < limits_.expiry_bytes)
    record_expiry(below.paths[nodes++], {});
  return nodes;
}

void tree::record_expiry(std::string_view path, descendants below) {
  change done;
  if (!load_node(store_, path, *done.event.mutable_prev_node()))
    throw storage::storage_error{errc::data_damaged,
                                 "the database is corrupt: a v2 key with a TTL is missing"};
  done.event.set_action(Event::EXPIRE);
  erase_tree(std::move(below), done);
  ++counts_.expirations;
  record(std::move(done));
}

bool tree::collect(std::string_view directory, std::size_t max_nodes, descendants& found) const {
  const child_range children{directory};
  bool fits = true;
  Node child;
  store_.visit(storage::family::v2, children.begin, children.end,
               [&](std::string_view key, std::string_view bytes) {
                 const auto path = path_of_node_key(key);
                 decode_record(bytes, child);
                 fits = (!child.dir() || collect(path, max_nodes, found))
                        && found.paths.size() < max_nodes
                        && found.path_bytes + path.size() <= limits_.removed_path_bytes;
                 if (fits) {
                   found.paths.emplace_back(path);
                   found.expirations.push_back(child.expiration());
                   found.path_bytes += path.size();
                 }
                 return fits;
               });
  return fits;
}

void tree::erase_tree(descendants below, change& out) {
  for (std::size_t i = 0; i < below.paths.size(); ++i)
    erase_node(below.paths[i], below.expirations[i]);
  const auto& previous = out.event.prev_node();
  erase_node(previous.key(), previous.expiration());
  auto& node = *out.event.mutable_node();
  node.set_key(previous.key());
  node.set_dir(previous.dir());
  node.set_created_index(previous.created_index());
  node.set_modified_index(history_.index() + 1);
  out.removed = std::move(below.paths);
}

void tree::put_node(const Node& node) {
  auto stored = node;
  stored.clear_key();
  store_.put(storage::family::v2, node_key(node.key()), stored.SerializeAsString());
  pending_bytes_ += node.key().size() + record_overhead_bytes;
}

void tree::erase_node(std::string_view path, std::int64_t expiration) {
  store_.erase(storage::family::v2, node_key(path));
  move_expiration(path, expiration, 0);
  pending_bytes_ += path.size() + record_overhead_bytes;
}

void tree::move_expiration(std::string_view path, std::int64_t from, std::int64_t to) {
  if (from != 0) {
    store_.erase(storage::family::v2, expiration_key({from, path}));
    expirations_changed_ = expirations_changed_ || from == next_expiration_;
  }
  if (to == 0)
    return;
  auto key = expiration_key({to, path});
  store_.put(storage::family::v2, key, {});
  if (key < expirations_from_) {
    expirations_from_ = std::move(key);
    expirations_changed_ = true;
  }
}

bool tree::seek_expiration(std::string& value) {
  std::string first{expiration_end};
  store_.visit(storage::family::v2, expirations_from_, expiration_end,
               [&](std::string_view key, std::string_view bytes) {
                 first = key;
                 value = bytes;
                 return false;
               });
  expirations_from_ = std::move(first);
  return expirations_from_ != expiration_end;
}

void tree::refresh_next_expiration() {
  std::string unused;
  if (std::exchange(expirations_changed_, false))
    next_expiration_ = seek_expiration(unused) ? decode_expiration_key(expirations_from_).time : 0;
}

void tree::record(change done) {
  pending_bytes_ += history_.append(done.event);
  changes_.push_back(std::move(done));
}

std::shared_ptr<const applied_changes> tree::take_changes() {
  if (!std::exchange(has_entries_, false))
    return nullptr;
  refresh_next_expiration();
  pending_bytes_ = 0;
  return std::make_shared<const applied_changes>(
    applied_changes{std::exchange(changes_, {}), counts_});
}

} // namespace troupe::v2
