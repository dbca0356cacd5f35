#include "actors/sim/cluster/fault_script.hpp"

#include "actors/sim/core/node_clock.hpp"
#include "actors/sim/core/script_fields.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <iterator>
#include <optional>
#include <random>
#include <ranges>

namespace troupe::sim {

namespace {

struct kind_name {
  fault_kind kind;
  std::string_view name;
  /// The protocol lab's name for the kind, if it differs. Both are read; `name` is printed.
  std::optional<std::string_view> lab_name = {};
};

constexpr std::array names{
  kind_name{fault_kind::power_cut, "power_cut", "crash"},
  kind_name{fault_kind::torn_write, "torn_write"},
  kind_name{fault_kind::kill, "kill"},
  kind_name{fault_kind::stop, "stop"},
  kind_name{fault_kind::pause, "pause"},
  kind_name{fault_kind::stall_disk, "stall_disk"},
  kind_name{fault_kind::disk_error, "disk_error"},
  kind_name{fault_kind::disk_full, "disk_full"},
  kind_name{fault_kind::stall_apply, "stall_apply"},
  kind_name{fault_kind::slow_disk, "slow_disk"},
  kind_name{fault_kind::slow_apply, "slow_apply"},
  kind_name{fault_kind::cut, "cut", "one_way_partition"},
  kind_name{fault_kind::drop, "drop", "loss"},
  kind_name{fault_kind::duplicate, "duplicate", "duplication"},
  kind_name{fault_kind::delay, "delay"},
  kind_name{fault_kind::reorder, "reorder", "reordering"},
  kind_name{fault_kind::flap, "flap"},
  kind_name{fault_kind::clock_jump, "clock_jump"},
  kind_name{fault_kind::clock_rate, "clock_rate", "clock_drift"},
  kind_name{fault_kind::transfer, "transfer"},
  kind_name{fault_kind::strand, "strand"},
  kind_name{fault_kind::spoil, "spoil"},
  kind_name{fault_kind::bit_rot, "bit_rot"},
  kind_name{fault_kind::lost_volume, "lost_volume"},
  kind_name{fault_kind::add_learner, "add_learner"},
  kind_name{fault_kind::add_voter, "add_voter"},
  kind_name{fault_kind::promote, "promote"},
  kind_name{fault_kind::remove, "remove"},
  kind_name{fault_kind::regroup, "regroup"},
  kind_name{fault_kind::witness_down, "witness_down"},
  kind_name{fault_kind::witness_cut, "witness_cut"},
  kind_name{fault_kind::witness_slow, "witness_slow"},
  kind_name{fault_kind::witness_delete, "witness_delete"},
  kind_name{fault_kind::witness_foreign, "witness_foreign"},
  kind_name{fault_kind::witness_copy, "witness_copy"},
  kind_name{fault_kind::witness_restore, "witness_restore"},
  kind_name{fault_kind::witness_rewrite, "witness_rewrite"},
  kind_name{fault_kind::force, "force"},
  kind_name{fault_kind::slow_cpu, "slow_cpu"},
  kind_name{fault_kind::bandwidth, "bandwidth"},
  kind_name{fault_kind::open_load, "open_load"},
  kind_name{fault_kind::closed_load, "closed_load"},
};

class generator {
public:
  generator(std::uint64_t seed, const fault_plan& plan) : random_(seed), plan_(plan) {}

  fault_script run() {
    std::vector<fault_kind> weather;
    std::vector<fault_kind> changes;
    for (auto kind : plan_.kinds)
      if (kind != fault_kind::bit_rot && kind != fault_kind::spoil
          && kind != fault_kind::lost_volume && kind != fault_kind::stop
          && kind != fault_kind::force && !affects_witness(kind))
        (changes_members(kind) ? changes : weather).push_back(kind);
    auto script = draw(weather);
    if (!changes.empty() && (below(3) == 0 || script.empty()))
      change_members(changes, script);
    if (plan_.kinds.contains(fault_kind::bit_rot) && (below(8) == 0 || script.empty()))
      script.push_back(one(fault_kind::bit_rot));
    if (plan_.kinds.contains(fault_kind::lost_volume) && (below(6) == 0 || script.empty()))
      script.push_back(one(fault_kind::lost_volume));
    // In a pair it ends the run with an alarm.
    if (plan_.kinds.contains(fault_kind::spoil) && may_spoil(script)
        && (below(plan_.nodes == 2 ? 16 : 4) == 0 || script.empty()))
      script.push_back(one(fault_kind::spoil));
    if (below(4) == 0)
      add_lasting_fault(script);
    if (plan_.has_witness) {
      make_pair(script);
      add_witness_faults(script);
    }
    if (plan_.kinds.contains(fault_kind::stop) && (below(3) == 0 || script.empty()))
      add_stops(script);
    if (plan_.has_witness && plan_.kinds.contains(fault_kind::force)
        && (below(8) == 0 || script.empty()))
      script.push_back(one(fault_kind::force));
    if (plan_.kinds.contains(fault_kind::delay))
      add_slow_links(script);
    if (below(5) == 0)
      add_shared_fault(script);
    std::ranges::stable_sort(script, {}, &fault::at);
    return script;
  }

private:
  /// Machines on which nobody founds the cluster.
  static constexpr unsigned spares = 2;

  /// A comparison needs the other members to be there, and to stay.
  bool may_spoil(const fault_script& script) const {
    return plan_.nodes > (plan_.has_witness ? 1 : 2)
           && std::ranges::none_of(script, [](const fault& x) {
                return changes_members(x.kind) || x.kind == fault_kind::bit_rot
                       || x.kind == fault_kind::lost_volume;
              });
  }

  /// Turns one or three members into two early in the run, and often back.
  void make_pair(fault_script& script) {
    using enum fault_kind;
    if ((plan_.nodes != 1 && plan_.nodes != 3) || !plan_.kinds.contains(remove)
        || !plan_.kinds.contains(add_voter) || std::ranges::count(script, spoil, &fault::kind) > 0)
      return;
    const bool grows = plan_.nodes == 1;
    const auto number = grows ? 2 : node();
    script.push_back({.at = plan_.begin, .kind = grows ? add_voter : remove, .node = number});
    if (below(2) == 0) {
      script.push_back(one(grows ? remove : add_voter));
      script.back().node = number;
    }
  }

  /// The witness matters when a member fails, so half of its faults begin around another fault.
  void add_witness_faults(fault_script& script) {
    std::vector<fault_kind> kinds;
    std::ranges::copy_if(plan_.kinds, std::back_inserter(kinds), affects_witness);
    for (auto count = kinds.empty() ? 0 : below(5); count > 0; --count) {
      auto next = one(kinds[below(kinds.size())]);
      if (!script.empty() && below(2) == 0) {
        const auto& other = script[below(script.size())];
        const std::chrono::milliseconds offset{between(-100, other.lasts.count() + 500)};
        next.at = std::clamp(other.at + offset, plan_.begin, plan_.end);
      }
      script.push_back(next);
    }
  }

  /// Limits the bandwidth to a third of the members that join or replace another.
  void add_slow_links(fault_script& script) {
    for (const auto& each : fault_script{script})
      if ((each.kind == fault_kind::lost_volume || each.kind == fault_kind::add_voter)
          && below(3) == 0)
        script.push_back({.at = each.at,
                          .kind = fault_kind::bandwidth,
                          .peer = each.node,
                          .lasts = each.lasts + while_() + while_(),
                          .amount = between(20, 100)});
  }

  /// Adds graceful stops in quick succession, as in a rolling restart or a power failure.
  void add_stops(fault_script& script) {
    auto at = one(fault_kind::stop).at;
    for (auto count = 1 + below(3); count > 0 && at <= plan_.end; --count) {
      script.push_back(one(fault_kind::stop));
      script.back().at = at;
      at += while_();
    }
  }

  /// Adds a partial failure that the other members cannot wait out.
  void add_lasting_fault(fault_script& script) {
    using enum fault_kind;
    std::vector kinds{stall_disk, stall_apply, slow_disk, slow_apply, cut, pause};
    std::erase_if(kinds, [this](fault_kind kind) { return !plan_.kinds.contains(kind); });
    if (kinds.empty())
      return;
    auto lasting = one(kinds[below(kinds.size())]);
    lasting.at = plan_.begin + (lasting.at - plan_.begin) / 8;
    lasting.lasts = plan_.end - plan_.begin;
    script.push_back(lasting);
  }

  /// Adds one fault on all members, and a change of leader or a restart of all while it lasts. Its
  /// amount and duration range from far below the election timeout to far above it.
  void add_shared_fault(fault_script& script) {
    using enum fault_kind;
    std::vector shared{slow_disk, slow_disk, stall_disk, stall_apply, slow_apply, pause};
    std::vector events{kill, power_cut, stop, transfer};
    for (auto* kinds : {&shared, &events})
      std::erase_if(*kinds, [this](fault_kind kind) { return !plan_.kinds.contains(kind); });
    if (shared.empty() || events.empty())
      return;
    auto all = one(shared[below(shared.size())]);
    all.node = 0;
    all.at = plan_.begin + (all.at - plan_.begin) / 8;
    all.lasts = (plan_.end - plan_.begin) / (1 << below(5));
    all.amount = all.amount == 0 ? 0 : between(20, 40) << below(7);
    script.push_back(all);
    auto event = one(events[below(events.size())]);
    event.at = std::min(all.at + (all.lasts / 4), plan_.end);
    const bool hits_all = event.kind != transfer && below(3) == 0;
    for (node_number number = 1; number <= plan_.nodes; ++number)
      if (hits_all || number == event.node) {
        script.push_back(event);
        script.back().node = number;
      }
  }

  fault_script draw(const std::vector<fault_kind>& all) {
    std::vector<fault_kind> kinds;
    for (auto kind : all)
      if (below(2) == 0)
        kinds.push_back(kind);
    if (kinds.empty())
      kinds = all;
    fault_script script;
    if (kinds.empty())
      return script;
    for (auto count = 1 + below(plan_.most); count > 0; --count)
      script.push_back(one(kinds[below(kinds.size())]));
    return script;
  }

  /// Changes that have to do with each other: who was added may be promoted, who was removed may
  /// come back.
  void change_members(const std::vector<fault_kind>& kinds, fault_script& script) {
    const auto can = [&](fault_kind kind) { return std::ranges::count(kinds, kind) > 0; };
    for (auto count = 1 + below(4); count > 0; --count) {
      auto change = one(kinds[below(kinds.size())]);
      script.push_back(change);
      const auto later = std::min(change.at + std::chrono::milliseconds{between(100, 1200)},
                                  std::max(plan_.end, change.at));
      if (change.kind == fault_kind::add_learner && can(fault_kind::promote) && below(2) == 0)
        script.push_back({.at = later, .kind = fault_kind::promote, .node = change.node});
      if (change.kind == fault_kind::remove && change.node != 0 && can(fault_kind::add_voter)
          && below(2) == 0)
        script.push_back({.at = later, .kind = fault_kind::add_voter, .node = change.node});
    }
  }

  std::uint64_t below(std::uint64_t n) {
    return random_() % n;
  }

  std::int64_t between(std::int64_t first, std::int64_t last) {
    return first + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(last - first) + 1));
  }

  node_number node() {
    return 1 + static_cast<node_number>(below(plan_.nodes));
  }

  /// Any, and often one on which nobody founds the cluster.
  node_number machine() {
    return below(2) == 0 ? node() : plan_.nodes + 1 + static_cast<node_number>(below(spares));
  }

  /// Often a short while, seldom a long one.
  std::chrono::milliseconds while_() {
    auto longest = std::array{300, 1200, 4000}[below(3)];
    return std::chrono::milliseconds{between(20, longest)};
  }

  void lose(fault& f) {
    constexpr std::array kept{-1, 0, 10, 50, 100};
    f.kept = kept[below(kept.size())];
    f.flips = below(3) == 0 ? between(1, 4) : 0;
    f.lost = below(3) == 0 ? between(1, 3) : 0;
  }

  fault one(fault_kind kind) {
    fault f{.at = std::chrono::milliseconds{between(plan_.begin.count(), plan_.end.count())},
            .kind = kind,
            .node = node(),
            .lasts = while_()};
    switch (kind) {
    case fault_kind::power_cut:
      lose(f);
      break;
    case fault_kind::torn_write:
      lose(f);
      f.amount = between(0, 30);
      break;
    case fault_kind::disk_error:
    case fault_kind::disk_full:
      f.amount = between(0, 60);
      break;
    case fault_kind::cut:
    case fault_kind::flap:
      f.peer = below(3) == 0 ? 0 : node();
      f.amount = kind == fault_kind::flap ? between(10, 400) : 0;
      break;
    case fault_kind::drop:
    case fault_kind::duplicate:
      spread(f);
      f.amount = between(5, 60);
      break;
    case fault_kind::delay:
    case fault_kind::reorder:
      spread(f);
      f.amount = between(5, 600);
      break;
    case fault_kind::stop:
      f.amount = between(0, 400);
      break;
    case fault_kind::clock_jump:
      f.amount = between(10, 3000);
      f.lasts = {};
      break;
    case fault_kind::clock_rate:
      f.amount = between(900'000, 1'100'000);
      break;
    case fault_kind::transfer:
    case fault_kind::spoil:
      f.lasts = {};
      break;
    case fault_kind::strand:
      f.node = 0;
      // Long enough for the others to elect a leader and to go on without the old one.
      f.lasts = std::chrono::milliseconds{between(600, 3000)};
      f.amount = between(50, 600);
      break;
    case fault_kind::lost_volume:
      f.amount = between(0, 2);
      break;
    case fault_kind::bit_rot:
      f.amount = between(0, 1 << 16);
      f.lasts = below(2) == 0 ? f.lasts : std::chrono::milliseconds{0};
      f.peer = f.amount % 3 == 0 && plan_.nodes > 1 ? (f.node % plan_.nodes) + 1 : 0;
      break;
    case fault_kind::add_learner:
    case fault_kind::add_voter:
    case fault_kind::promote:
      f.node = machine();
      f.lasts = {};
      break;
    case fault_kind::remove:
      f.node = below(3) == 0 ? 0 : machine();
      f.lasts = {};
      break;
    case fault_kind::regroup:
      // Mostly of two that found the cluster: a change of one needs no joint configuration.
      f.node = node();
      f.peer = below(4) == 0 ? 0 : node();
      f.lasts = {};
      break;
    case fault_kind::slow_disk:
    case fault_kind::slow_apply:
      f.amount = between(20, kind == fault_kind::slow_disk ? 500 : 1500);
      [[fallthrough]];
    case fault_kind::pause:
      f.node = below(5) == 0 ? 0 : f.node;
      break;
    case fault_kind::witness_slow:
      f.amount = while_().count();
      [[fallthrough]];
    case fault_kind::witness_cut:
      f.node = static_cast<node_number>(below(plan_.nodes + 1));
      f.peer = static_cast<node_number>(below(plan_.nodes + 1));
      return f;
    case fault_kind::witness_delete:
      return {.at = f.at, .kind = kind};
    case fault_kind::witness_copy:
    case fault_kind::witness_restore:
    case fault_kind::witness_rewrite:
      return {.at = f.at, .kind = kind, .amount = between(0, 2)};
    case fault_kind::force:
      f.amount = between(0, 1);
      break;
    case fault_kind::witness_foreign:
      f.amount = between(0, 2);
      [[fallthrough]];
    case fault_kind::witness_down:
      f.node = 0;
      break;
    case fault_kind::kill:
    case fault_kind::stall_disk:
    case fault_kind::stall_apply:
    case fault_kind::slow_cpu:
    case fault_kind::bandwidth:
    case fault_kind::open_load:
    case fault_kind::closed_load:
      break;
    }
    if (f.peer == f.node)
      f.peer = 0;
    return f;
  }

  /// Weather is on one link, around one node or everywhere.
  void spread(fault& f) {
    f.peer = below(2) == 0 ? 0 : node();
    if (below(3) == 0)
      f.node = f.peer = 0;
  }

  std::mt19937_64 random_;
  const fault_plan& plan_;
};

std::vector<script_field> fields_of(fault& f) {
  return {number_field("node", f.node),
          number_field("peer", f.peer),
          number_field("lasts", f.lasts),
          number_field("amount", f.amount),
          number_field("kept", f.kept, {.omitted = fault{}.kept}),
          number_field("flips", f.flips),
          number_field("lost", f.lost),
          number_field("puts", f.puts),
          number_field("scans", f.scans),
          number_field("bytes", f.bytes)};
}

fault parse_entry(std::chrono::milliseconds at, const script_entry& entry) {
  fault result{.at = at, .kind = parse_fault_kind(entry.kind)};
  read_fields(entry, fields_of(result));
  if (entry.kind == "clock_drift") {
    if (result.amount < 10 || result.amount > 500)
      throw fault_text_error{
        "clock_drift needs amount=N, from 10 to 500 (percent of the true rate)"};
    result.amount *= node_clock::true_rate / 100;
  }
  return result;
}

} // namespace

std::set<fault_kind> all_fault_kinds() {
  std::set<fault_kind> result;
  for (const auto& each : names)
    if (each.kind < fault_kind::slow_cpu)
      result.insert(each.kind);
  return result;
}

bool changes_members(fault_kind kind) {
  return kind >= fault_kind::add_learner && kind <= fault_kind::regroup;
}

bool is_load(fault_kind kind) {
  return kind == fault_kind::open_load || kind == fault_kind::closed_load;
}

bool affects_witness(fault_kind kind) {
  return kind >= fault_kind::witness_down && kind <= fault_kind::witness_rewrite;
}

bool can_affect_all_machines(fault_kind kind) {
  using enum fault_kind;
  return kind == pause || kind == stall_disk || kind == stall_apply || kind == slow_disk
         || kind == slow_apply || kind == slow_cpu;
}

node_number last_added(const fault_script& script) {
  node_number result = 0;
  for (const auto& each : script)
    if (each.kind == fault_kind::add_learner || each.kind == fault_kind::add_voter)
      result = std::max(result, each.node);
  return result;
}

fault_script generate_faults(std::uint64_t seed, const fault_plan& plan) {
  return generator{seed, plan}.run();
}

std::string_view name(fault_kind kind) {
  return std::ranges::find(names, kind, &kind_name::kind)->name;
}

fault_kind parse_fault_kind(std::string_view text) {
  if (const auto found = std::ranges::find(names, std::optional{text}, &kind_name::lab_name);
      found != names.end())
    return found->kind;
  const auto known = std::views::transform(names, &kind_name::name);
  return names.at(index_of_name("fault", text, {known.begin(), known.end()})).kind;
}

std::string print(const fault& what) {
  auto copy = what;
  return fmt::format("{} {}", what.at.count(), print_fields(name(what.kind), fields_of(copy)));
}

std::string print(const fault_script& script) {
  std::string text;
  for (const auto& each : script)
    text += print(each) + "\n";
  return text;
}

fault_script parse_faults(std::string_view text) {
  return parse_fault_script<fault>(text, parse_entry);
}

} // namespace troupe::sim
