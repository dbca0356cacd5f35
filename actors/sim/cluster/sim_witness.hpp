#pragma once

#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"
#include "actors/sim/core/stage.hpp"
#include "messages/witness.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::sim {

/// A simulated witness: one compare-and-swap register, and a link to each machine. Requests and
/// responses may be lost or overtake each other, but are never duplicated.
class sim_witness {
public:
  using responder = std::function<void(const witness_response&)>;
  using record_filter = std::function<bool(const witness_record&)>;

  sim_witness(stage& on, unsigned machines, std::uint64_t seed, planted_bug bug)
      : stage_(on), machines_(machines), bug_(bug), network_(seed) {}

  /// Calls `respond` later, unless the request or its response is lost.
  void send(node_number from, member_id sender, const witness_request& request,
            const responder& respond);

  /// @param may_restore selects the records that `witness_restore` can bring back.
  void inflict(const fault& what, const record_filter& may_restore);

  /// Repairs the links, and deletes another cluster's value as an operator would.
  void heal();

  /// Whether this machine gets prompt responses.
  bool is_reachable(node_number from);

  /// Returns the lock's holder, or 0 if it is free. Empty unless the key holds the last record that
  /// a member wrote, and that is of `epoch`.
  std::optional<member_id> holder_in(entry_id epoch) const;

  bool has_swaps_in_flight() const {
    return swaps_in_flight_ > 0;
  }

  /// Returns the records that members have written, oldest first.
  const std::vector<witness_record>& history() const {
    return history_;
  }

  /// Counts the `witness_restore` faults that took effect.
  std::uint64_t restores() const {
    return restores_;
  }

  /// Called for each record that is added to `history`.
  std::function<void(node_number, const witness_record&)> on_write;

private:
  struct stored_key {
    std::optional<std::string> value;
    std::uint64_t created = 0;
    std::uint64_t version = 0;
  };

  /// The witness's end of each link.
  static constexpr node_number own_number = 0;

  witness_response execute(node_number from, member_id sender, witness_request request);
  /// Returns the value as a member with the planted bug sees it. May change its request.
  std::optional<std::string> plant(member_id sender, witness_request& request);
  void strike_links(const fault& what, bool is_active);
  /// Returns false if no record qualifies.
  bool roll_back(const fault& what, const record_filter& qualifies);
  void rewrite(const fault& what);
  void put(std::string value);
  void delete_foreign_value();

  stage& stage_;
  unsigned machines_;
  planted_bug bug_;
  network network_;
  stored_key key_;
  std::uint64_t revision_ = 1;
  std::uint64_t keys_created_ = 0;
  std::string foreign_value_;
  std::uint64_t location_ = 1;
  sim_time down_until_{0};
  std::vector<witness_record> history_;
  /// The key in the last response to each member, for a planted bug.
  std::map<member_id, stored_key> last_read_;
  unsigned swaps_in_flight_ = 0;
  std::uint64_t restores_ = 0;
};

} // namespace troupe::sim
