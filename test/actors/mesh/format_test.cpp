// Mesh formats 1 to 4. Processes of different releases share these values, so they must never
// change.

#include "actors/mesh/codec.hpp"
#include "actors/mesh/directory.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/shard_plan.hpp"
#include "messages/cluster_condition.hpp"
#include "test/actors/mesh/sample_values.hpp"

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

TEST(mesh_format, layouts_and_special_values_are_fixed) {
  using namespace std::string_literals;
  EXPECT_EQ(
    (layout_of<reminder, void>()),
    ":N6troupe8reminderE{name:NSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE{:c{}}due:"
    "NSt6chrono10time_pointINS_3_V212system_clockENS_8durationIlSt5ratioILl1ELl1000EEEEEE{}}v");
  EXPECT_EQ(interface_of<reminded_actor>()->signatures[0].layout, 18193640236507668413U);
  troupepb::MeshFrame request;
  request.set_layout(1);
  EXPECT_EQ(request.SerializeAsString(), "\x69\1\0\0\0\0\0\0\0"s);
  EXPECT_EQ(encode(caf::make_message(1.5, 2.5L)), "\x3f\xf8\0\0\0\0\0\0\0032.5"s);
  EXPECT_EQ(encode(caf::make_message(-0.0F, HUGE_VALL)), "\x80\0\0\0\3inf\377IEEE754"s);
  // Without the suffix, these bits are a number that earlier releases could send.
  EXPECT_EQ(decode(tuple_of<float>(), "\0\x40\0\0"s).value().get_as<float>(0), 0x1.8p-127F);
  EXPECT_EQ(decode(tuple_of<float>(), "\0\x40\0\0\377IEEE754"s).value().get_as<float>(0),
            0x1p-127F);
  EXPECT_FALSE(decode(tuple_of<long double>(), "\0031,5"s));
  EXPECT_FALSE(decode(tuple_of<std::string>(), "\xff\xff\xff\xff\x0f"s));
}

TEST(mesh_format, every_value_is_decoded_unchanged) {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    const auto sent = test::sample_of(seed);
    const auto received = decode(tuple_of<test::sample>(), encode(caf::make_message(sent)).value());
    ASSERT_TRUE(received && received->get_as<test::sample>(0) == sent) << "seed " << seed;
  }
}

// Earlier releases use CAF's binary serializer, and refuse a payload if bytes are left over.
TEST(mesh_format, earlier_releases_exchange_ordinary_values_and_refuse_the_others) {
  int refused = 0;
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    const bool is_ordinary = seed % 2 == 0;
    auto sent = test::sample_source{seed, is_ordinary}.draw();
    const auto bytes = encode(caf::make_message(sent)).value();
    test::sample received{.text16 = {}, .text32 = {}}; // They append to wide strings.
    caf::binary_deserializer source{nullptr, bytes.data(), bytes.size()};
    ASSERT_FALSE(source(received));
    if (source.remaining() > 0 && !is_ordinary) {
      ++refused;
      continue;
    }
    ASSERT_TRUE(received == sent) << "seed " << seed;
    std::vector<char> earlier;
    ASSERT_FALSE((caf::binary_serializer{nullptr, earlier}(sent)));
    ASSERT_TRUE(std::ranges::equal(earlier, bytes)) << "seed " << seed;
  }
  EXPECT_GT(refused, 100);
}

TEST(mesh_format, an_error_keeps_a_special_value_that_earlier_releases_refuse) {
  caf::actor_system_config config;
  caf::actor_system system{config.set("scheduler.policy", caf::atom("testing"))};
  for (const double value : {1.5, HUGE_VAL, 1e-310}) {
    const auto bytes = encode_error(system, caf::make_error(caf::sec::runtime_error, value));
    EXPECT_EQ(decode_error(system, bytes).context().get_as<double>(0), value);
    caf::error earlier;
    ASSERT_FALSE((caf::binary_deserializer{system, bytes.data(), bytes.size()}(earlier)));
    EXPECT_EQ(earlier == caf::sec::runtime_error, value == 1.5);
  }
}

TEST(mesh_format, a_transaction_names_its_cluster_in_field_50000) {
  EXPECT_FALSE(names_other_cluster("\x80\xb5\x18\x07", {7}));
  EXPECT_TRUE(names_other_cluster("\x80\xb5\x18\x07", {8}));
  EXPECT_FALSE(names_other_cluster("", {8}));
}

} // namespace
} // namespace troupe::meshes
