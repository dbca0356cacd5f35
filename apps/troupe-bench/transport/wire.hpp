#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The messages of etcd's API as far as a load needs them. Only wire.cpp sees the generated code.
namespace troupe::bench {

// Each replaces the content of `to`.
void encode_put(std::string_view key, std::string_view value, std::int64_t lease, std::string& to);
/// `range_end` empty: one key. `limit` 0: none.
void encode_range(std::string_view key, std::string_view range_end, std::uint64_t limit,
                  bool serializable, std::string& to);
/// A linearizable range at `revision`; 0 is the newest.
void encode_page(std::string_view key, std::string_view range_end, std::uint64_t limit,
                 std::int64_t revision, std::string& to);
void encode_count(std::string_view key, std::string_view range_end, std::string& to);
void encode_delete(std::string_view key, std::string& to);
void encode_compact(std::int64_t revision, std::string& to);
/// A transaction that puts the key if it has `mod_revision`, and otherwise reads it. Without a
/// value it deletes the key instead of putting it.
void encode_compare_and_put(std::string_view key, std::int64_t mod_revision,
                            std::optional<std::string_view> value, std::string& to,
                            std::int64_t lease = 0);
/// A transaction that puts each key with its value.
void encode_puts(const std::vector<std::pair<std::string, std::string>>& puts, std::string& to,
                 std::int64_t lease = 0);
/// `start_revision` 0: the next one.
void encode_watch_create(std::string_view key, std::string_view range_end, std::int64_t watch_id,
                         std::int64_t start_revision, bool prev_kv, std::string& to);
/// The server chooses the id.
void encode_lease_grant(std::uint64_t ttl_seconds, std::string& to);
void encode_lease_keep_alive(std::int64_t id, std::string& to);
void encode_lease_leases(std::string& to);
void encode_authenticate(const std::string& user, const std::string& password, std::string& to);

/// Returns the token of an Authenticate response, or an empty string if it cannot be parsed.
std::string decode_token(std::string_view bytes);

/// Returns the Raft term in a Txn response, or 0 if it cannot be parsed.
std::uint64_t decode_raft_term(std::string_view bytes);

struct key_value {
  std::string_view key, value;
  std::int64_t mod_revision = 0, version = 0;
};

struct range_answer {
  std::vector<key_value> kvs;
  std::int64_t revision = 0; // of the header
  std::int64_t count = 0;    // of the whole range, regardless of the limit
  bool more = false;
};

struct update_answer {
  bool succeeded = false;
  std::int64_t mod_revision = 0; // of the key after the transaction; 0 if it does not exist
};

/// Of a grant or a renewal.
struct lease_answer {
  std::int64_t id = 0;
  std::int64_t ttl_seconds = 0; // 0 in a renewal: no such lease
};

struct watch_event {
  std::string_view key, value;
  std::int64_t mod_revision = 0, version = 0;
  std::int64_t prev_mod_revision = 0; // 0 without a previous value
  bool deleted = false;
};

struct watch_answer {
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::string_view cancel_reason;
  std::vector<watch_event> events;
};

/// Reads answers into messages that it uses again, so that an event costs no allocation. What it
/// returns is valid until the next call, and may refer to `bytes`.
class decoder {
public:
  decoder();
  ~decoder();
  decoder(const decoder&) = delete;
  decoder& operator=(const decoder&) = delete;

  // Null if the bytes are no such message.
  const range_answer* range(std::string_view bytes);
  const range_answer* range_chunk(std::string_view bytes); // of a RangeStream
  const update_answer* compare_and_put(std::string_view bytes);
  const lease_answer* lease_grant(std::string_view bytes);
  const lease_answer* lease_keep_alive(std::string_view bytes);
  const std::vector<std::int64_t>* lease_leases(std::string_view bytes);
  const watch_answer* watch(std::string_view bytes);

private:
  struct messages;
  std::unique_ptr<messages> messages_;
};

} // namespace troupe::bench
