// Linked into test programs by mutants.py. With TROUPE_REACHED=FILE, writes a line for each test
// case: its name, its milliseconds, and the mutants that it reached.

#include "test/measure/mutant_switch.hpp"

#include <array>
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <gtest/gtest.h>

namespace mutant {
namespace {

std::array<std::atomic<bool>, 1U << 15> reached;

class recorder final : public testing::EmptyTestEventListener {
public:
  explicit recorder(const char* path) : file_(path) {}

  void OnTestEnd(const testing::TestInfo& test) override {
    file_ << test.test_suite_name() << '.' << test.name() << ' ' << test.result()->elapsed_time();
    for (std::size_t number = 0; number < reached.size(); ++number)
      if (reached[number].exchange(false))
        file_ << ' ' << number;
    file_ << '\n' << std::flush;
  }

private:
  std::ofstream file_;
};

[[gnu::constructor]] void add_recorder() {
  if (const char* path = std::getenv("TROUPE_REACHED"))
    testing::UnitTest::GetInstance()->listeners().Append(new recorder{path});
}

} // namespace

bool is_on(int number) {
  static const char* const text = std::getenv("TROUPE_MUTANT");
  static const long selected = text == nullptr ? -1 : std::strtol(text, nullptr, 10);
  reached.at(number).store(true, std::memory_order_relaxed);
  return number == selected;
}

} // namespace mutant
