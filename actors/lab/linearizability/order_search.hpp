#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <troupe/lab/linearizability.hpp>
#include <vector>

namespace troupe::lab::detail {

/// The operations of one model, as indices into `recorded` in the order of invocation.
struct search_problem {
  const history& recorded;
  erased_model& model;
  std::vector<std::size_t> completed = {};
  /// The operations of unknown outcome, grouped by equal input.
  std::vector<std::vector<std::size_t>> unknown = {};
};

/// Asks whether an operation could have returned `output` in place of its own. The search then
/// succeeds as soon as it has placed that operation and all that completed earlier.
struct alternative_output {
  std::size_t operation;
  std::string output;
};

/// Which partial order the search extends next.
enum class search_strategy : std::uint8_t {
  /// Usually finds an order at once if there is one.
  depth_first,
  /// Never repeats work with more unknown operations to spare, so it is faster if there is none.
  fewest_unknown_first,
};

enum class search_verdict : std::uint8_t { found, impossible, out_of_steps };

/// One Wing-Gong search for a linearization, with Lowe's memoization of visited configurations.
class order_search {
public:
  /// `run` subtracts its work from `steps`, which thereby bounds time and memory.
  order_search(const search_problem& problem, std::uint64_t& steps,
               std::optional<alternative_output> alternative = {});

  /// Call it once.
  search_verdict run(search_strategy strategy);

  /// The first operation, by completion, that no order got past. @pre the verdict is not `found`.
  std::size_t stuck_at() const {
    return *stuck_at_;
  }

  /// The distinct outputs of `operation` in the states in which it could be next.
  std::vector<std::string> outputs_of(std::size_t operation) const;

private:
  /// The set of completed operations that are placed: the first `admitted`, without `open`.
  struct frontier {
    std::size_t admitted = 0;
    /// Those that may be next, because no unplaced operation completed before they began.
    std::vector<std::size_t> open = {};

    auto operator<=>(const frontier&) const = default;
  };

  /// The unknown operations that are placed, as sorted indices of their groups. A group's
  /// operations are interchangeable, so they are placed in the order of their invocation.
  using used_groups = std::vector<std::size_t>;
  using visits_by_state = std::map<std::size_t, std::vector<const used_groups*>>;
  using visit_table = std::map<frontier, visits_by_state>;

  struct configuration {
    visit_table::iterator placed;
    std::size_t state;
    const used_groups* used;
    /// The position in `open` to try next. At its end, the unknown operations are tried.
    std::size_t next = 0;
  };

  void admit(frontier& placed) const;
  std::size_t first_to_complete(const frontier& placed) const;
  /// Returns true if `placed` is the goal.
  bool advance_to(frontier placed, std::size_t state, const used_groups* used);
  bool place_completed(const configuration& from);
  void place_unknown(const configuration& from);
  bool is_covered(visit_table::iterator placed, std::size_t state, const used_groups& used);
  void visit(const configuration& reached);
  void spend(std::uint64_t steps);

  const search_problem& problem_;
  std::uint64_t& steps_;
  std::optional<alternative_output> alternative_;
  visit_table visits_;
  std::deque<used_groups> used_sets_;
  std::deque<configuration> pending_;
  std::optional<std::size_t> stuck_at_;
};

} // namespace troupe::lab::detail
