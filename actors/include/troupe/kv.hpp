#pragma once

#include "messages/ids.hpp"

#include <chrono>
#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// The requests and results of the client API. `troupe::client` takes them as arguments, and
/// `troupe::client_actor` as messages. A request names its result as `result`. Keys and
/// values are arbitrary bytes.
namespace troupe::kv {

/// A wait without a time limit.
inline constexpr std::chrono::milliseconds forever = std::chrono::milliseconds::max();

/// One key, or a range of keys in byte order. A string converts to the range of that one key.
struct key_range {
  key_range() = default;

  template <std::convertible_to<std::string_view> String>
  key_range(const String& key) : key{std::string_view{key}} {}

  /// As in etcd's API. `range_end` is empty for one key, and one zero byte for no upper limit.
  std::string key;
  std::string range_end;
};

/// Returns the keys that start with `text`; all keys if it is empty.
key_range prefix(std::string_view text);

/// Returns the keys from `first` up to, but not including, `end`. An empty `end` is no limit.
key_range between(std::string_view first, std::string_view end);

/// A key with its value.
struct entry {
  std::string key = {};
  std::string value = {};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  /// The number of puts since the key was created.
  std::int64_t version = 0;
  lease_id lease = {};

  friend bool operator==(const entry&, const entry&) = default;
};

/// The result of a request that returns nothing.
struct done {};

// -- Keys

struct put_result {
  /// The revision of the write.
  std::int64_t revision = 0;
  /// Set if it was asked for and the key existed.
  std::optional<entry> previous = {};
};

struct put {
  using result = put_result;

  std::string key = {};
  std::string value = {};
  /// If set, the key is deleted when this lease ends.
  lease_id lease = {};
  bool with_previous = false;
};

struct get_result {
  /// The revision of the store.
  std::int64_t revision = 0;
  std::optional<entry> found = {};
};

/// Reads one key.
struct get {
  using result = get_result;

  std::string key = {};
  /// 0: the newest.
  std::int64_t revision = 0;
  /// Reads one member's state without asking the leader, so the result may be stale.
  bool serializable = false;
};

struct range_result;

/// Reads keys in ascending order.
struct range {
  using result = range_result;

  key_range keys = {};
  /// The page size; 0: no limit.
  std::int64_t limit = 0;
  /// 0: the newest.
  std::int64_t revision = 0;
  bool keys_only = false;
  bool count_only = false;
  /// See `get`.
  bool serializable = false;
};

struct range_result {
  /// The revision that was read.
  std::int64_t revision = 0;
  std::vector<entry> entries = {};
  /// The number of keys in the requested range, including those beyond the limit.
  std::int64_t count = 0;
  /// If there are more keys, the request for the next page. It reads the same revision.
  std::optional<range> next = {};
};

struct erase_result {
  /// The revision of the store after the request.
  std::int64_t revision = 0;
  std::int64_t deleted = 0;
  std::vector<entry> previous = {};
};

/// Deletes keys.
struct erase {
  using result = erase_result;

  key_range keys = {};
  bool with_previous = false;
};

/// Discards the history before `revision`.
struct compact {
  using result = done;

  std::int64_t revision = 0;
};

// -- Watches

struct event {
  bool deleted = false;
  /// After a deletion, only `key` and `mod_revision` are set.
  entry current = {};
  /// Set if it was asked for, the key existed, and that version is not compacted.
  std::optional<entry> previous = {};
};

/// Names a subscription of one client.
using subscription_id = strong_number<struct subscription_id_tag>;

/// The events of one or more whole transactions. Each event is delivered once and in order.
struct changes {
  subscription_id subscription = {};
  /// The events replace all earlier state: they begin with a put for each key. See `follow`.
  bool reset = false;
  std::vector<event> events = {};
  /// All events up to this revision have been delivered.
  std::int64_t revision = 0;
  /// With `reset`: the cluster that the keys were read from.
  cluster_id cluster = {};

  /// Updates a copy of the watched keys and their values.
  void apply_to(std::map<std::string, std::string>& copy) const;
};

/// Subscribes to the changes of keys. The watch resumes by itself after a lost connection. It ends
/// with `error_code::compacted` if events that it needs have been compacted.
struct watch {
  using update = changes;

  key_range keys = {};
  /// In the past or the future; 0: from now on.
  std::int64_t start_revision = 0;
  bool with_previous = false;
};

/// Subscribes to the current state of keys and then to their changes, without a gap. The first
/// update has `reset` set. So has a later one if a compaction or a restore of the cluster makes
/// the client read the keys again.
struct follow {
  using update = changes;

  key_range keys = {};
  /// How often it asks for the current revision while the keys are quiet; at least 100 ms. A
  /// compaction of only older history causes no reset after a lost connection.
  std::chrono::milliseconds progress_interval = std::chrono::minutes{1};
};

// -- Cluster

struct member {
  member_id id = {};
  /// Empty until the member has started.
  std::string name = {};
  std::vector<std::string> peer_urls = {};
  std::vector<std::string> client_urls = {};
  bool learner = false;

  friend bool operator==(const member&, const member&) = default;
};

struct cluster_status {
  /// Set in an update of `observe_cluster`.
  subscription_id subscription = {};
  std::vector<member> members = {};
  /// 0 if the member that was asked knows no leader.
  member_id leader = {};
  std::uint64_t term = 0;
};

struct get_cluster {
  using result = cluster_status;
};

/// Subscribes to the members and the leader: their current state, then each change that a poll
/// finds. A slow subscriber gets only the newest state.
struct observe_cluster {
  using update = cluster_status;

  std::chrono::milliseconds poll_interval{500};
};

struct add_member {
  using result = member;

  std::vector<std::string> peer_urls = {};
  bool learner = false;
};

struct remove_member {
  using result = done;

  member_id id = {};
};

/// Makes a learner a voting member.
struct promote_member {
  using result = done;

  member_id id = {};
};

/// Transfers leadership. The current leader must be among the client's endpoints.
struct move_leader {
  using result = done;

  member_id target = {};
};

} // namespace troupe::kv
