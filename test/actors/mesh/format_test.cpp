// Mesh formats 1 to 3. Processes of different releases share these values, so they must never
// change.

#include "actors/mesh/codec.hpp"
#include "actors/mesh/directory.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/shard_plan.hpp"
#include "messages/cluster_condition.hpp"

#include <gtest/gtest.h>

namespace troupe::meshes {
namespace {

using adder = caf::typed_actor<caf::replies_to<caf::add_atom, int, std::string>::with<int>,
                               caf::replies_to<caf::sub_atom, int, std::string>::with<int>>;

TEST(mesh_format, hashes_are_fixed) {
  EXPECT_EQ(shard_of("abc", 4093), 0x44bc2cf5ad770999 % 4093); // XXH64's published value.
  EXPECT_EQ(interface_of<adder>()->signatures[0].hash, 11533242133031474497U);
}

TEST(mesh_format, a_payload_is_exactly_one_message_of_its_signature) {
  using namespace std::string_literals;
  const auto& types = interface_of<adder>()->signatures;
  const auto bytes = "\0\0\0\0\0\x3e\x6a\x69\0\0\0\7\2hi"s;
  EXPECT_EQ(encode(caf::make_message(caf::add_atom_v, 7, "hi"s)), bytes);
  EXPECT_EQ(decode(types[0].request, bytes).value().get_as<int>(1), 7);
  EXPECT_FALSE(decode(types[1].request, bytes));
  EXPECT_FALSE(decode(types[0].request, bytes + "x"));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode(types[0].request, bytes.substr(0, size)));
}

TEST(mesh_format, reads_stored_keys_and_skips_foreign_ones) {
  directory keys{"m/"};
  kv::changes update{.reset = true, .revision = 9};
  for (const auto& [key, value] : std::map<std::string, std::string>{
         {"m/", ""},
         {"m/names/a", "{}"},
         {"m/names/a/1-1", "not JSON"},
         {"m/names/a/b/7-2",
          R"({"address":"h:1","run":"7","actor":"2","signatures":["5"],"later":1})"},
         {"m/owners/s/1", R"({"address":"h:2","run":"8","shards":2})"}})
    update.events.push_back({.current = {.key = key, .value = value, .lease = {1}}});
  keys.apply(update);
  EXPECT_TRUE(keys.list(mesh_key::section::names, "a").empty());
  EXPECT_EQ(directory::stored_value(keys.list(mesh_key::section::names, "a/b").at(0)->record),
            R"({"address":"h:1","run":"7","actor":"2","signatures":["5"]})");
  EXPECT_EQ(keys.owner_of("s", "abc")->record.address(), "h:2");
  EXPECT_EQ(keys.owner_of("r", "abc"), nullptr);
  EXPECT_EQ(keys.stored_key({mesh_key::section::offers, "s", "8"}), "m/offers/s/8");
}

TEST(mesh_format, reminders_and_processes_are_fixed) {
  using namespace std::string_literals;
  const reminder::time due{std::chrono::milliseconds{258}};
  EXPECT_EQ(reminder_bound(reminder_prefix("m/", "a/b"), due), "m/reminders/3:a/b/000000000000258");
  EXPECT_EQ(due_of("000000000000258/id/name"), due);
  EXPECT_EQ(due_of("258/id/name"), std::nullopt);
  EXPECT_EQ(encode(caf::make_message(reminder{"n", due})), "\1n\0\0\0\0\0\0\1\2"s);
  EXPECT_EQ(interface_of<reminded_actor>()->signatures[0].hash, 13877652724947156492U);

  directory keys{"m/"};
  const auto record =
    R"({"address":"h:1","run":"7","reminders":true,"host":"h","pid":9,"version":"0.5.0","problem":"p"})"s;
  keys.apply(
    {.events = {{.current = {.key = "m/processes/reachable/7", .value = record, .lease = {1}}}}});
  EXPECT_EQ(
    directory::stored_value(keys.list(mesh_key::section::processes, "reachable").at(0)->record),
    record);
}

TEST(mesh_format, the_attempt_and_the_callback_are_in_the_frame) {
  EXPECT_EQ(encode(caf::make_message(reminder{"n", {}, 7})),
            encode(caf::make_message(reminder{"n", {}})));
  troupepb::MeshFrame request;
  request.set_attempt(7);
  request.set_callback_address("h:1");
  EXPECT_EQ(request.SerializeAsString(), "\x58\x07\x62\x03h:1");
}

TEST(mesh_format, a_transaction_names_its_cluster_in_field_50000) {
  EXPECT_FALSE(names_other_cluster("\x80\xb5\x18\x07", {7}));
  EXPECT_TRUE(names_other_cluster("\x80\xb5\x18\x07", {8}));
  EXPECT_FALSE(names_other_cluster("", {8}));
}

} // namespace
} // namespace troupe::meshes
