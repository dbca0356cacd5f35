#pragma once

#include "actors/sim/cluster/cluster.hpp"
#include "messages/stamp.hpp"

#include <map>
#include <string>

namespace troupe::sim {

/// Checks that each stored version names the client that put it. Values must be unique.
class author_check {
public:
  explicit author_check(cluster& of) : cluster_{of} {}

  /// A put is about to be sent to a node that runs.
  void on_put(const std::string& value, const call_metadata& sender);

  /// Reads all versions of all members that run.
  void judge();

private:
  struct expected {
    std::string name;
    std::string address;
  };

  void judge_version(node_number node, std::string_view record);

  cluster& cluster_;
  std::map<std::string, expected, std::less<>> by_value_;
};

} // namespace troupe::sim
