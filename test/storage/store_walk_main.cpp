// Runs the histories of store_walk.hpp on RocksDB, and shrinks one that fails.
#include "test/storage/store_walk.hpp"

#include <algorithm>
#include <boost/program_options.hpp>
#include <chrono>
#include <iostream>
#include <map>
#include <regex>

namespace {

using namespace troupe;
using numbers = std::vector<std::uint64_t>;

/// Parses a list such as `1-3,7`.
numbers parse_list(const std::string& text) {
  numbers list;
  std::istringstream parts{text};
  for (std::string part; std::getline(parts, part, ',');) {
    std::smatch found;
    if (!std::regex_match(part, found, std::regex{R"((\d{1,8})(-(\d{1,8}))?)"}))
      throw std::invalid_argument{"'" + text + "' is not a list such as 1-3,7"};
    const auto first = std::stoull(found[1]);
    const auto last = std::stoull(found[found[3].matched ? 3 : 1]);
    if (last < first)
      throw std::invalid_argument{"the range " + part + " is empty"};
    for (auto n = first; n <= last; ++n)
      list.push_back(n);
  }
  if (list.empty())
    throw std::invalid_argument{"the list '" + text + "' is empty"};
  return list;
}

std::string print_list(const numbers& list) {
  std::string text;
  for (std::size_t first = 0, last = 0; first < list.size(); first = ++last) {
    while (last + 1 < list.size() && list[last + 1] == list[last] + 1)
      ++last;
    text += (first == 0 ? "" : ",") + std::to_string(list[first])
            + (last == first ? "" : "-" + std::to_string(list[last]));
  }
  return text;
}

/// Drops halves of the steps, then quarters and so on, as long as two runs in a row still fail.
numbers shrink(mvcc::walk_plan plan, std::uint64_t failed_step, std::chrono::seconds limit) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  storage::rocksdb_counters unused;
  std::erase_if(plan.steps, [&](auto step) { return step > failed_step; });
  for (auto chunk = std::ssize(plan.steps) / 2; chunk > 0; chunk /= 2)
    for (std::ptrdiff_t first = 0;
         first + chunk <= std::ssize(plan.steps) && std::chrono::steady_clock::now() < deadline;) {
      auto fewer = plan;
      fewer.steps.erase(fewer.steps.begin() + first, fewer.steps.begin() + first + chunk);
      if (run_walk(fewer, unused) && run_walk(fewer, unused))
        plan = std::move(fewer);
      else
        first += chunk;
    }
  return plan.steps;
}

void print(const storage::rocksdb_counters& counters) {
  std::cout << "compactions into levels 0 to 6:";
  for (const auto& count : counters.compactions_into_level)
    std::cout << ' ' << count;
  std::cout << "\nblob files: " << counters.blob_files_flushed << " flushed, "
            << counters.blob_files_rewritten << " rewritten, " << counters.blob_files_deleted
            << " deleted\nread faults: " << counters.read_faults << '\n';
}

} // namespace

int main(int argc, char** argv) try {
  namespace po = boost::program_options;
  const std::map<std::string, storage::deep_bug> bugs{
    {"none", storage::deep_bug::none},
    {"last-level", storage::deep_bug::last_level},
    {"blob-collection", storage::deep_bug::blob_collection}};
  std::string seeds;
  std::string steps;
  std::string bug;
  int shrink_seconds = 0;
  po::options_description options{"usage: test/run store [OPTION...]"};
  auto add = options.add_options();
  add("seeds", po::value(&seeds)->default_value("1-100"), "a list; each seed is one history");
  add("steps", po::value(&steps)->default_value("1-20000"), "a list, such as 1-3,7");
  add("bug", po::value(&bug)->default_value("none"), "plant last-level or blob-collection");
  add("shrink-seconds", po::value(&shrink_seconds)->default_value(120), "for a failed history");
  add("help,h", "show this text");
  po::variables_map given;
  po::store(po::command_line_parser{argc, argv}.options(options).positional({}).run(), given);
  po::notify(given);
  if (given.contains("help")) {
    std::cout << options;
    return 0;
  }
  if (!bugs.contains(bug))
    throw std::invalid_argument{"there is no bug '" + bug + "'"};
  if (shrink_seconds < 0)
    throw std::invalid_argument{"--shrink-seconds must not be negative"};

  mvcc::walk_plan plan{.steps = parse_list(steps), .bug = bugs.at(bug)};
  storage::rocksdb_counters counters;
  for (const auto seed : parse_list(seeds)) {
    std::cout << "seed " << (plan.seed = seed) << '\n' << std::flush;
    if (const auto failure = run_walk(plan, counters)) {
      if (failure->step == 0 || failure->what.find("No space left") != std::string::npos)
        throw std::runtime_error{"cannot run a store in TMPDIR: " + failure->what};
      std::cout << "step " << failure->step << " failed: " << failure->what << '\n' << std::flush;
      const auto left = shrink(plan, failure->step, std::chrono::seconds{shrink_seconds});
      std::cout << "shrunk to " << left.size() << " steps: test/run store --bug " << bug
                << " --seeds " << seed << " --steps " << print_list(left) << '\n';
      return 1;
    }
  }
  print(counters);
  std::cout << parse_list(seeds).size() * plan.steps.size() << " steps agree with the model\n";
  return 0;
} catch (const std::exception& failure) {
  std::cerr << "test/run store: " << failure.what() << '\n';
  return 2;
}
