#include "messages/witness.hpp"

#include <array>
#include <cstddef>
#include <sstream>
#include <utility>
#include <vector>

namespace troupe {

namespace {

constexpr std::array<std::pair<std::string_view, std::string_view>, witness_state_count>
  witness_texts{{
    {"none", "the member has no witness"},
    {"unused", "a witness is used only by the voters of a cluster that has exactly two"},
    {"starting", "the witness record is not set up yet; that needs both members"},
    {"ready", "either member can continue without the other"},
    {"held", "the member holds the witness's lock, so its peer cannot continue without it"},
    {"held_by_peer", "the peer holds the witness's lock, or has newer writes"},
    {"unavailable", "the witness does not respond, or refuses requests"},
    {"missing", "the witness's key does not exist; creating it needs both members"},
    {"outdated", "the witness record is void, restored or a copy; replacing it needs both members"},
    {"foreign", "the witness's key holds a value of another cluster or membership"},
  }};

/// Returns the fields of the text form, each with its prefix.
template <class Record>
auto witness_fields(Record& x, bool is_bound) {
  std::vector<std::pair<const char*, decltype(&x.location)>> fields{
    {is_bound ? "troupe-witness-2 cluster=" : "troupe-witness-1 cluster=", &x.cluster.value},
    {" bootstrap=", &x.bootstrap.value},
    {" term=", &x.epoch.term.value},
    {" index=", &x.epoch.index.value},
    {" location=", &x.location},
    {" generation=", &x.generation},
    {" holder=", &x.holder.value}};
  if (is_bound)
    fields.insert(fields.end(), {{" created=", &x.created}, {" commit=", &x.commit.value}});
  return fields;
}

} // namespace

std::string encode(const witness_record& record) {
  std::ostringstream text;
  text.imbue(std::locale::classic());
  for (const auto& [prefix, number] : witness_fields(record, record.is_bound()))
    text << prefix << std::hex << *number;
  return text.str();
}

std::optional<witness_record> decode_witness_record(std::string_view text) {
  witness_record record;
  std::istringstream input{std::string{text}};
  input.imbue(std::locale::classic());
  for (const auto& [prefix, number] : witness_fields(record, text.starts_with("troupe-witness-2")))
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
