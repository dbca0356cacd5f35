#include "actors/runtime/resources/descriptor_limit.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "storage/fs/standard_streams.hpp"

#include <cstdio>
#include <exception>

namespace {

using namespace troupe::bench;

int run_command(std::span<const std::string> arguments) {
  const auto chosen = read_settings(arguments);
  if (chosen.wanted == command::help) {
    std::fputs(chosen.help_text.c_str(), stdout);
    return 0;
  }
  troupe::raise_descriptor_limit();
  const auto result = run(chosen);
  const auto text = chosen.output == "json" ? result.figures.json() : result.figures.text();
  std::fputs(text.c_str(), stdout);
  return result.good ? 0 : 1;
}

} // namespace

/// Exit status: see the help.
int main(int argc, char** argv) {
  troupe::reserve_standard_streams();
  try {
    const std::vector<std::string> arguments(argv + 1, argv + argc);
    return run_command(arguments);
  } catch (const usage_error& error) {
    std::fprintf(stderr, "troupe-bench: %s\n", error.what());
    return 1;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "troupe-bench: %s\n", error.what());
    return 2;
  }
}
