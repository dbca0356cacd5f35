#pragma once

#include "actors/lab/run/usage_error.hpp"
#include "actors/sim/core/seed_loop.hpp"

#include <boost/program_options/options_description.hpp>
#include <boost/program_options/variables_map.hpp>
#include <cstdint>
#include <span>
#include <string>

/// Reads the flags of experiments and of troupe-lab. All functions throw `usage_error`.
namespace troupe::lab::detail {

using flag_values = boost::program_options::variables_map;

/// Accepts --NAME, --NAME VALUE and --NAME=VALUE. Errors refer to the --help of `command`.
flag_values parse_flags(std::span<const std::string> arguments,
                        const boost::program_options::options_description& known,
                        const std::string& command);

/// Reads a string flag as an integer from `least` to `most`.
std::uint64_t read_number(const flag_values& values, const std::string& flag, std::uint64_t least,
                          std::uint64_t most);

/// Reads a string flag as one seed or as FIRST-LAST.
sim::seed_range read_seeds(const flag_values& values, const std::string& flag);

} // namespace troupe::lab::detail
