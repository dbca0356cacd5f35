#include "storage/v2/queries.hpp"

#include "storage/v2/history.hpp"
#include "storage/v2/records.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace troupe::v2 {

namespace {

/// Adds the children of `directory` that are not hidden, and charges them to `left`. Returns false
/// if that is exhausted.
bool list_children(const storage::read_view& view, Node& directory, bool recursive,
                   listing_limit& left) {
  const child_range children{directory.key()};
  bool fits = true;
  bool at_hidden = false;
  const auto add = [&](std::string_view key, std::string_view record) {
    at_hidden = key.substr(children.begin.size()).starts_with('_');
    if (at_hidden)
      return false;
    auto& child = *directory.add_nodes();
    decode_record(record, child);
    child.set_key(std::string{path_of_node_key(key)});
    const auto bytes = child.key().size() + child.value().size();
    fits = left.nodes > 0 && left.bytes >= bytes;
    if (!fits)
      return false;
    --left.nodes;
    left.bytes -= bytes;
    if (recursive && child.dir())
      fits = list_children(view, child, recursive, left);
    return fits;
  };
  view.visit(storage::family::v2, children.begin, children.end, add);
  // Hidden nodes are adjacent, so one seek skips them all.
  if (at_hidden)
    view.visit(storage::family::v2, children.begin + static_cast<char>('_' + 1), children.end, add);
  return fits;
}

/// Matches as etcd's history does, which differs from its live watches: hidden nodes match, and the
/// removal of directory /a also matches the path /ab.
bool matches_wait(const Event& event, std::string_view path, bool recursive) {
  const std::string_view key = event.node().key();
  if (event.refresh())
    return false;
  if (key == path || (recursive && key.starts_with(path) && key[path.size()] == '/'))
    return true;
  const bool removal = event.action() == Event::DELETE || event.action() == Event::EXPIRE;
  return removal && event.prev_node().dir() && path.starts_with(key);
}

failure search_history(const storage::read_view& view, const Request& request,
                       const index_range& indexes, Result& result) {
  if (request.wait_index() == 0)
    return {};
  if (request.wait_index() < indexes.oldest)
    return {Result::HISTORY_CLEARED, "the requested history has been cleared ["
                                       + std::to_string(indexes.oldest) + "/"
                                       + std::to_string(request.wait_index()) + "]"};
  Event event;
  for (auto index = request.wait_index(); index <= indexes.newest; ++index) {
    decode_record(read_event_record(view, index), event);
    if (matches_wait(event, path_of(request), request.recursive())) {
      *result.mutable_event() = std::move(event);
      return {};
    }
  }
  return {};
}

} // namespace

std::optional<Result> query(const storage::read_view& view, const Request& request,
                            listing_limit limit) {
  const auto indexes = read_indexes(view);
  Result result;
  result.set_index(indexes.newest);
  auto failed = check_path(request);
  if (!failed && request.op() == Request::WAIT) {
    failed = search_history(view, request, indexes, result);
  } else if (!failed) {
    auto& node = *result.mutable_event()->mutable_node();
    failed = find_node(view, path_of(request), node);
    if (!failed && node.dir() && !list_children(view, node, request.recursive(), limit))
      return std::nullopt;
  }
  if (failed) {
    result.clear_event();
    result.set_error(failed.error);
    result.set_cause(std::move(failed.cause));
  }
  return result;
}

} // namespace troupe::v2
