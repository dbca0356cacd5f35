#pragma once

#include "actors/relay/access/access_options.hpp"
#include "actors/relay/access/checked_ranges.hpp"
#include "actors/watch/watch_authority.hpp"
#include "messages/clock.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::relays {

/// Names a stream or a subscription.
enum class holder_id : std::uint64_t {};
enum class check_id : std::uint64_t {};

/// Asks the upstream whether a token may read all of some ranges.
struct access_check {
  check_id id = {};
  /// Empty: an anonymous caller.
  std::string token;
  /// If empty, only the token is checked.
  std::vector<mvcc::key_range> ranges;
  /// If not empty, it replaces the token at an upstream that has `Relay.CheckWatch`.
  std::string ticket = {};
};

/// What a successful `Relay.CheckWatch` with a token returns.
struct ticket_grant {
  std::string ticket;
  std::chrono::seconds token_ttl = {};
};

struct access_output {
  std::vector<access_check> checks;
  std::vector<std::pair<holder_id, watch::access_update>> updates;
};

/// Caches which token may watch which range, and decides which checks go upstream. Pure.
///
/// The holders of a token share one entry per range. A new range gets a first check; granted ranges
/// are then checked again in rounds. One check covers a batch of ranges, and a denied batch is
/// halved until the denied range is alone. Denials are not cached, so a new permission works at
/// once. A token with many ranges looks for the shortest key prefix that it may read, and then
/// checks that prefix in their place. An anonymous caller may read everything or nothing, so all
/// its ranges are one entry.
///
/// If the upstream issues a ticket for the token, rechecks use that, so watches outlive the token.
/// A new watch then also needs a recent check of the token itself.
///
/// An entry lives as long as a watch holds it. A few unused ones per token stay until the next
/// round. A token has at most one first check and one recheck in flight.
class access_core {
public:
  explicit access_core(access_options options) : options_(std::move(options)) {}

  access_core(const access_core&) = delete;
  access_core& operator=(const access_core&) = delete;

  /// The next four implement `watch::access_holder`. A holder that has ended is ignored.
  void open(holder_id id, std::string token);
  void request(holder_id id, const std::vector<mvcc::key_range>& ranges, time_point now,
               access_output& out);
  void release(holder_id id, const std::vector<mvcc::key_range>& ranges);
  void close(holder_id id);

  /// Must be called once for each check.
  /// @param result none; permission_denied; user_empty, invalid_auth_token or auth_old_revision;
  /// too_many_ops if the check needs fewer ranges; any other error if there is no verdict.
  void on_checked(check_id id, errc result, time_point now, access_output& out,
                  const ticket_grant& issued = {});

  /// Starts the checks that are due, enforces the time limits, and reports revoked ranges. Call it
  /// several times a second while there are tokens.
  void on_tick(time_point now, access_output& out);

  /// Starts a round for every token, and repeats the checks that are in flight.
  void recheck_all(time_point now, access_output& out);

  /// Returns whether every grant has been checked since `recheck_all`, or reported as revoked.
  bool is_current() const {
    return revoked_.empty()
           && (verified_.empty() || verified_.begin()->first.first >= stale_before_);
  }

  std::size_t token_count() const {
    return tokens_.size();
  }

private:
  struct entry {
    enum class state : std::uint8_t { pending, granted, denied };

    state now = state::denied;
    /// The last verdict.
    errc error = errc::permission_denied;
    /// The number of watches and undecided requests of each holder.
    std::map<holder_id, std::uint32_t> holds;
  };

  using holder_set = std::set<holder_id>;
  using entry_map = std::map<mvcc::key_range, entry, range_order>;
  using entry_ptr = entry_map::value_type*;

  struct by_range {
    bool operator()(entry_ptr x, entry_ptr y) const {
      return range_order{}(x->first, y->first);
    }
  };

  /// Each lane has its own limit of checks in flight, so that no lane can starve another.
  enum class lane : std::uint8_t { recheck, new_range, unverified };

  /// Orders tokens by a time, and then by their number.
  using timer_key = std::pair<time_point, std::uint64_t>;

  /// A token's series of first checks, or of rechecks.
  struct check_slot {
    std::optional<std::pair<lane, timer_key>> queued = {};
    std::optional<check_id> in_flight = {};
    /// Halved by a denial and doubled by a success.
    std::size_t batch_limit = SIZE_MAX;
  };

  /// A binary search for the shortest prefix of `key` that a token may read.
  struct prefix_search {
    std::string key;
    /// Shorter prefixes are denied.
    std::size_t low = 0;
    /// The shortest granted length, or `key.size()` + 1.
    std::size_t high = 0;

    /// Starts with the empty prefix, which finds root without a denial.
    std::size_t next_length() const {
      return low == 0 ? 0 : (low + high) / 2;
    }
  };

  struct token {
    std::string text;
    std::uint64_t number = 0;
    std::string ticket;
    /// With a ticket: a request that arrives later waits in `unconfirmed` for a check of `text`.
    time_point confirmed_until = time_point::min();
    holder_set unconfirmed;
    entry_map entries;
    /// The entries that wait for a first check.
    ordered_ranges pending;
    /// The granted entries without holds.
    ordered_ranges unused;
    checked_ranges checked;
    /// All of `checked` was readable at this time or later. Empty until a check has passed.
    std::optional<time_point> verified_at;
    check_slot first;
    check_slot recheck;
    /// Empty between rounds.
    std::optional<time_point> round_start;
    /// The round has checked the ranges up to this one.
    std::optional<mvcc::key_range> round_position;
    std::size_t round_denials = 0;
    std::optional<prefix_search> search;
    /// The number of uncovered ranges at which the next search starts.
    std::size_t widen_at = 0;
  };

  struct holder {
    std::string token;
    std::set<entry_ptr, by_range> held;
    /// The undecided request. Null stands for a range that the relay does not serve.
    std::vector<entry_ptr> request;
    /// The entries of `request` before this index have had a verdict.
    std::size_t decided = 0;
    time_point requested_at;
    time_point deadline;
    /// A range was granted, so the token was valid when the stream began.
    bool had_access = false;
    /// The revocation to send next, if its `error` is set.
    watch::access_update revoked = {.kind = watch::access_update::what::revoked};
  };

  struct running_check {
    /// Null if the result does not matter any more.
    token* owner = nullptr;
    lane used = lane::recheck;
    bool is_search = false;
    time_point start;
    std::vector<mvcc::key_range> ranges;
    bool by_ticket = false;
  };

  struct lane_state {
    /// By the time at which their next check is due.
    std::map<timer_key, token*> queue;
    std::size_t in_flight = 0;
  };

  // access_core.cpp: holders and entries.
  entry_ptr hold(token& owner, holder_id id, holder& who, const mvcc::key_range& range);
  void drop_hold(token& owner, holder_id id, holder& who, entry_ptr held);
  static void erase_entry(token& owner, entry_ptr erased);
  /// Sends the verdicts if no entry of the holder's request is pending and its token is confirmed.
  /// @param refusal if set, the verdict on all ranges.
  void try_to_decide(holder_id id, access_output& out, errc refusal = errc::none);
  void send_revocation(holder_id id, holder& who, access_output& out);
  void end_holder(holder_id id, errc error, const char* detail, access_output& out);
  static void grant(token& owner, const mvcc::key_range& range, holder_set& waiting);
  void deny(token& owner, entry_ptr denied, errc error, holder_set& waiting);
  void reject_token(token& owner, errc error, access_output& out);
  /// Refuses the undecided requests of a token. Streams without one keep their watches.
  void refuse_requests(token& owner, errc error, access_output& out);
  void end_streams(token& owner, const char* detail, access_output& out);
  token* find_token(const std::string& text);
  /// Erases the token if it has no holds, unless `keep_verified` and there is room to cache it.
  /// @returns whether it was erased.
  bool erase_if_unused(token& owner, bool keep_verified = true);

  // access_checks.cpp: the checks of a token.
  void enqueue(token& owner, check_slot& slot, time_point due);
  void reset_slot(check_slot& slot);
  void reset_checks(token& owner);
  void set_verified(token& owner, std::optional<time_point> when);
  void start_checks(time_point now, access_output& out);
  void start_first_check(token& owner, lane used, time_point now, access_output& out);
  void start_recheck(token& owner, time_point now, access_output& out);
  void start_check(running_check check, access_output& out);
  void on_result(const running_check& check, errc result, time_point now, holder_set& waiting);
  void on_search_result(token& owner, bool granted, holder_set& waiting);
  void on_denied(token& owner, const mvcc::key_range& range, holder_set& waiting);
  bool begin_round(token& owner, time_point now);
  void continue_round(token& owner, time_point now);

  access_options options_;
  std::map<std::string, token> tokens_;
  std::map<holder_id, holder> holders_;
  /// The verified tokens, by `verified_at`.
  std::map<timer_key, token*> verified_;
  time_point stale_before_ = time_point::min();
  /// The holders with an undecided request.
  std::set<std::pair<time_point, holder_id>> deadlines_;
  /// The holders with a revocation to send. A session scans its watches for each revocation, so
  /// those of one tick are sent together.
  holder_set revoked_;
  std::array<lane_state, 3> lanes_;
  std::map<check_id, running_check> running_;
  std::uint64_t last_number_ = 0;
};

} // namespace troupe::relays
