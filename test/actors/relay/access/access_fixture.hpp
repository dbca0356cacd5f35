#pragma once

#include "actors/relay/access/access_core.hpp"
#include "storage/auth/range_set.hpp"

#include <algorithm>
#include <deque>
#include <gtest/gtest.h>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::relays {

/// An `access_core` in virtual time, and a model of the upstream that answers its checks.
class access_fixture : public testing::Test {
protected:
  using range_list = std::vector<mvcc::key_range>;
  using verdict_list = std::vector<errc>;
  using update_kind = watch::access_update::what;

  explicit access_fixture(access_options options = {}) : core(std::move(options)) {}

  static mvcc::key_range key(const std::string& name) {
    return mvcc::key_range::of(name, {});
  }

  static range_list keys(const std::string& prefix, int count) {
    range_list result;
    for (int i = 0; i < count; ++i)
      result.push_back(key(prefix + std::to_string(i)));
    return result;
  }

  /// Opens a holder and sends a request, without answering checks.
  holder_id ask(const std::string& token, const range_list& ranges) {
    const holder_id id{++last_holder};
    core.open(id, token);
    ask_more(id, ranges);
    return id;
  }

  void ask_more(holder_id id, const range_list& ranges) {
    access_output out;
    core.request(id, ranges, now, out);
    collect(out);
  }

  /// Returns a holder to which all of `ranges` were granted.
  holder_id watch(const std::string& token, const range_list& ranges) {
    const auto id = ask(token, ranges);
    answer_all();
    EXPECT_EQ(take(id, update_kind::decided).verdicts, verdict_list(ranges.size(), errc::none));
    return id;
  }

  verdict_list verdicts(const std::string& token, const range_list& ranges) {
    const auto id = ask(token, ranges);
    answer_all();
    return take(id, update_kind::decided).verdicts;
  }

  watch::access_update take(holder_id id, update_kind kind) {
    auto& received = updates[id];
    if (received.empty()) {
      ADD_FAILURE() << "no update";
      return {};
    }
    auto first = std::move(received.front());
    received.pop_front();
    EXPECT_EQ(first.kind, kind);
    return first;
  }

  errc judge(const std::string& token, const range_list& ranges) const {
    if (!reachable)
      return errc::unhealthy;
    if (ranges.size() > max_txn_ops)
      return errc::too_many_ops;
    if (!auth_enabled)
      return errc::none;
    const auto found = grants.find(token);
    if (found == grants.end())
      return token.empty() ? errc::user_empty : errc::invalid_auth_token;
    const auth::range_set readable{found->second};
    return std::ranges::all_of(ranges, [&](const auto& x) { return readable.covers(x); })
             ? errc::none
             : errc::permission_denied;
  }

  void answer(std::size_t index) {
    const auto check = std::move(in_flight[index]);
    in_flight.erase(in_flight.begin() + static_cast<std::ptrdiff_t>(index));
    const bool by_ticket = has_tickets && !check.ticket.empty();
    const auto result = expired.contains(check.token) && !by_ticket
                          ? errc::invalid_auth_token
                          : judge(check.token, check.ranges);
    const bool issues = has_tickets && auth_enabled && !by_ticket && result == errc::none;
    denials += result == errc::permission_denied ? 1 : 0;
    access_output out;
    core.on_checked(check.id, result, now, out,
                    issues ? ticket_grant{"ticket", token_ttl} : ticket_grant{});
    collect(out);
  }

  /// Checks of tokens that start with "hang" stay in flight.
  void answer_all() {
    for (std::size_t i = 0; i < in_flight.size();) {
      if (in_flight[i].token.starts_with("hang"))
        ++i;
      else
        answer(i);
    }
  }

  void tick() {
    now += std::chrono::milliseconds{100};
    access_output out;
    core.on_tick(now, out);
    collect(out);
  }

  void pass(std::chrono::nanoseconds span) {
    for (const auto end = now + span; now < end; answer_all())
      tick();
  }

  /// Returns the number of checks that start within `span`.
  std::size_t checks_within(std::chrono::nanoseconds span) {
    const auto before = checks;
    pass(span);
    return checks - before;
  }

  void collect(access_output& out) {
    checks += out.checks.size();
    std::ranges::move(out.checks, std::back_inserter(in_flight));
    for (auto& [id, update] : out.updates)
      updates[id].push_back(std::move(update));
  }

  std::map<std::string, range_list> grants = {
    {"root", {range_of_prefix("")}}, {"alice", {range_of_prefix("a/"), range_of_prefix("b/")}}};
  bool auth_enabled = true;
  bool reachable = true;
  bool has_tickets = false;
  std::chrono::seconds token_ttl{300};
  std::set<std::string> expired;
  std::size_t max_txn_ops = 128;

  access_core core;
  time_point now;
  std::uint64_t last_holder = 0;
  std::deque<access_check> in_flight;
  std::size_t checks = 0;
  std::size_t denials = 0;
  std::map<holder_id, std::deque<watch::access_update>> updates;
};

} // namespace troupe::relays
