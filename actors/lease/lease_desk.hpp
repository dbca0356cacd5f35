#pragma once

#include "actors/lease/lease_core.hpp"
#include "actors/lease/read_barrier.hpp"
#include "messages/clock.hpp"
#include "messages/lease.hpp"
#include "messages/raft.hpp"

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::lease {

/// Who this member is: what stands in the headers of answers, and in letters to other members.
struct lease_identity {
  cluster_id cluster;
  member_id member;
  boot_count boot;
};

struct desk_limits {
  /// Questions that are with the leader at a time; the others wait here for their turn.
  std::size_t max_forwarded = 10'000;
  /// Of one letter, which stays far below what a peer may send at once.
  std::size_t questions_per_letter = 1'000;
  /// Questions of other members that wait here; one more is refused.
  std::size_t max_foreign = 100'000;
  /// Who got no answer for so long asks again.
  std::chrono::nanoseconds retry_after = std::chrono::milliseconds{500};
  /// The same for a read round; longer than Raft takes to say that there is no answer.
  std::chrono::nanoseconds round_retry = std::chrono::milliseconds{1500};
  /// A question of another member is dropped after this: nobody waits for it any more.
  std::chrono::nanoseconds foreign_timeout = std::chrono::seconds{7};
};

/// Has questions about leases decided by whoever leads:
///
///   own client --ask--> leads? --yes--> barrier --> lease_core --> answer
///                         | no             ^
///                         |                +--<== forward_lease of another member
///                         +--> forward_lease ==> leader
///
/// The barrier confirms that this member still led when the question arrived (checklist 63). A
/// TimeToLive then waits until the read index is applied, a renewal only until the core's backlog
/// covers it. A question that was lost, or reached a former leader, is asked again.
class lease_desk {
public:
  /// @param core outlives it.
  lease_desk(lease_core& core, const lease_identity& self, const desk_limits& limits);

  /// A question of an own client. @returns the number by which it is answered, more than the last.
  std::uint64_t ask(lease_question::what kind, lease_id lease, time_point now);
  /// Nobody waits for its answer any more.
  void forget(std::uint64_t number);

  /// For what the own state tells, once it is new enough; on any member.
  read_barrier& barrier() {
    return barrier_;
  }

  void on(const forward_lease& letter, time_point now);
  void on(const forward_lease_reply& letter);
  void on(const raft_status& status);
  void on_applied(log_index applied);
  /// After each step of the core: what it has decided.
  void on_decided(const lease_output& decided, time_point now);
  void on_tick(time_point now);

  struct answered {
    lease_answer what;
    /// It holds for the state after this entry.
    log_index index;
  };

  struct output {
    std::optional<read_index_request> to_confirm;
    std::vector<lease_letter> letters;
    /// To own questions.
    std::vector<answered> answers;
  };

  /// After each step: what there is to send and to say.
  void finish(time_point now, output& out);

  /// Questions of own clients, and of other members.
  std::size_t own() const {
    return questions_.size() - foreign_;
  }

  std::size_t foreign() const {
    return foreign_;
  }

  /// Places in its queues, with those of questions that are gone.
  std::size_t places() const {
    return waiting_.size() + at_barrier_.size() + renewals_at_barrier_.size();
  }

private:
  struct asker {
    member_id member;
    boot_count boot;
    std::uint64_t number = 0;

    friend auto operator<=>(const asker&, const asker&) = default;
  };

  enum class stage : std::uint8_t {
    waiting,   ///< for a leader, or for its turn
    forwarded, ///< with the leader
    at_barrier,
    settling, ///< has passed; the core says later
  };

  struct question {
    lease_question::what kind;
    lease_id lease;
    stage at = stage::waiting;
    /// When it was forwarded, or came from another member.
    time_point since;
    /// The commit index when it passed the barrier. Later entries do not delay it.
    log_index committed;
  };

  using table = std::map<asker, question>;
  using ticket_queue = std::deque<std::pair<std::uint64_t, asker>>;

  bool leads() const {
    return status_.role == raft_role::leader;
  }

  asker own(std::uint64_t number) const {
    return {self_.member, self_.boot, number};
  }

  bool is_own(const asker& who) const {
    return who.member == self_.member;
  }

  void note_renewal(lease_question::what kind, lease_id lease, time_point now);
  void route(table::iterator which);
  void enter(table::iterator which);
  void decide(table::iterator which, time_point now);
  void answer(table::iterator which, lease_answer what);
  table::iterator erase(table::iterator which);
  void route_all_anew();
  void settle(const std::vector<asker>& who, time_point now);
  void take_passed(ticket_queue& queue, std::uint64_t last_ticket, time_point now);
  void ask_again(time_point now);
  void drop_stale_places();
  void drop_abandoned(time_point now);
  void forward_waiting(time_point now, output& out);
  void post_replies(output& out);

  lease_core& core_;
  const lease_identity self_;
  const desk_limits limits_;
  raft_status status_;
  log_index applied_;
  std::uint64_t last_number_ = 0;
  table questions_;
  std::size_t foreign_ = 0;
  read_barrier barrier_{first_lease_round};
  // Who stands at which stage. Those that are gone, or stand elsewhere by now, are passed over.
  std::deque<asker> waiting_;
  ticket_queue at_barrier_;
  ticket_queue renewals_at_barrier_;
  std::set<std::pair<lease_id, asker>> settling_;
  std::set<std::uint64_t> forwarded_;
  /// Questions of other members that nobody waits for any more are looked for then.
  time_point next_look_ = time_point::min();
  /// Of this step.
  std::vector<answered> answers_;
  std::map<std::pair<member_id, boot_count>, std::vector<lease_answer>> replies_;
};

} // namespace troupe::lease
