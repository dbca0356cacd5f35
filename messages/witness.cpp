#include "messages/witness.hpp"

#include <array>
#include <cstddef>
#include <sstream>
#include <utility>

namespace troupe {

namespace {

constexpr std::array<std::pair<std::string_view, std::string_view>, witness_state_count>
  witness_texts{{
    {"none", "the member has no witness"},
    {"unused", "a witness is used only by the voters of a cluster that has exactly two"},
    {"starting", "the witness record is not set up yet; that needs both members"},
    {"ready", "either member can continue without the other"},
    {"held", "the member holds the witness's lock, so its peer cannot continue without it"},
    {"held_by_peer", "the peer holds the witness's lock and may have newer writes"},
    {"unavailable", "the witness does not respond, or refuses requests"},
    {"missing", "the witness's key does not exist; creating it needs both members"},
    {"outdated", "the witness record was restored or copied; replacing it needs both members"},
    {"foreign", "the witness's key holds a value of another cluster or membership"},
  }};

/// Returns the fields of the text form, each with its prefix.
template <class Record>
auto witness_fields(Record& x) {
  return std::array{std::pair{"troupe-witness-1 cluster=", &x.cluster.value},
                    std::pair{" bootstrap=", &x.bootstrap.value},
                    std::pair{" term=", &x.epoch.term.value},
                    std::pair{" index=", &x.epoch.index.value},
                    std::pair{" location=", &x.location},
                    std::pair{" generation=", &x.generation},
                    std::pair{" holder=", &x.holder.value}};
}

} // namespace

std::string encode(const witness_record& record) {
  std::ostringstream text;
  text.imbue(std::locale::classic());
  for (const auto& [prefix, number] : witness_fields(record))
    text << prefix << std::hex << *number;
  return text.str();
}

std::optional<witness_record> decode_witness_record(std::string_view text) {
  witness_record record;
  std::istringstream input{std::string{text}};
  input.imbue(std::locale::classic());
  for (const auto& [prefix, number] : witness_fields(record))
    input.ignore(std::ssize(std::string_view{prefix})) >> std::hex >> *number;
  return encode(record) == text ? std::optional{record} : std::nullopt;
}

std::string_view label_of(witness_state state) {
  return witness_texts.at(static_cast<std::size_t>(state)).first;
}

std::string_view explanation_of(witness_state state) {
  return witness_texts.at(static_cast<std::size_t>(state)).second;
}

} // namespace troupe
