#pragma once

#include "actors/sim/cluster/cluster.hpp"
#include "messages/rpc_method.hpp"

#include <cstdint>
#include <list>
#include <string>

namespace troupe::sim {

/// Whoever runs a cluster: changes who belongs to it as a script says, by the calls that etcd's
/// tools have for it, installs the members that were added, and replaces those whose log is damaged
/// (removed, then added anew). Looks at the member list before each step, so that nothing depends
/// on an answer, and gives up after a while.
class administrator {
public:
  explicit administrator(cluster& of) : cluster_(of) {}

  void begin();

  /// The change comes at its time. @pre changes_members(what.kind).
  void plan(const fault& what);

  /// No more changes: what is half done is brought to an end, so that all members run.
  void tidy_up();

private:
  /// A change that is not in the member list yet.
  struct errand {
    fault_kind what;
    node_number node;
    member_id member;
    unsigned steps = 0;
    bool done = false;
  };

  void take_up(const fault& what);
  void regroup(const fault& what);
  void look_after(node_number number);
  void step(errand& what);
  void add(errand& what);
  void call(rpc_method method, std::string body);
  void go_on();
  bool is_busy_with(node_number number) const;
  bool knows_of_damage() const;

  cluster& cluster_;
  std::list<errand> errands_;
  std::int32_t calls_ = 0;
  bool tidies_ = false;
};

} // namespace troupe::sim
