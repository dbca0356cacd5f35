#include "apps/troupectl/undo/undo_plan.hpp"
#include "storage/fs/temporary_file.hpp"

#include <gmock/gmock.h>

namespace troupe::ctl {
namespace {

mvccpb::KeyValue leased_key(const std::string& key, std::int64_t lease) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  kv.set_lease(lease);
  return kv;
}

TEST(UndoStep, SparesAKeyWithANewLeaseUnlessAsked) {
  const auto plain = leased_key("k", 0), first = leased_key("k", 1), second = leased_key("k", 2);
  for (const auto change : {key_difference{nullptr, &first}, {&plain, &first}, {&first, &second}}) {
    EXPECT_NE(reason_to_spare(change, false), "");
    EXPECT_EQ(reason_to_spare(change, true), "");
  }
  for (const auto change : {key_difference{&first, nullptr}, {&first, &plain}, {&first, &first}})
    EXPECT_EQ(reason_to_spare(change, false), "");
}

TEST(UndoStep, AlwaysSparesLocksAndTheCompactionKeyOfKubernetes) {
  for (const auto& kv : {leased_key("lock/ab", 0xab), leased_key("compact_rev_key", 0)}) {
    EXPECT_NE(reason_to_spare({&kv, nullptr}, true), "");
    EXPECT_NE(reason_to_spare({nullptr, &kv}, true), "");
  }
}

TEST(UndoStep, DifferenceIgnoresAnEqualRevisionFromAnotherTimeline) {
  const auto one_page = [](const char* value) {
    return [value, first = true](pb::RangeResponse& page) mutable {
      page.add_kvs()->set_value(value);
      return std::exchange(first, false);
    };
  };
  EXPECT_EQ(for_each_difference(one_page("a"), one_page("b"), [](const key_difference&) {}), 1);
}

TEST(UndoBatcher, SplitsByCountAndBySize) {
  undo_batcher batcher{3};
  std::string starts;
  for (const std::size_t kib : {1, 1, 1, 1, 800, 800, 2000, 1, 1}) {
    undo_step step;
    step.mutable_kv()->set_value(std::string(kib << 10, 'v'));
    starts += batcher.add(step) ? '|' : '.';
  }
  EXPECT_EQ(starts, "|..|.|||.");
}

/// A put of "a", and a delete of "b" at revision 9.
const std::string plan_of_format_1 = "18 4154651347\ntroupe undo plan 1"
                                     "1 3058990603\n7"
                                     "27 2692938289\n--to-revision=9 --prefix ''"
                                     "8 528242651\n\022\006\012\001a*\001v"
                                     "9 2149557775\n\010\001\022\005\012\001b\030\011"
                                     "0 0\n";

const std::string plan_of_format_2 =
  "18 3841065255\ntroupe undo plan 2"
  "1 3058990603\n7"
  "1 439140652\n9"
  "12 4203453955\n --prefix ''"
  + plan_of_format_1.substr(plan_of_format_1.find("8 528242651"));

undo_plan open_plan(const std::string& bytes) {
  auto file = temporary_file::unnamed(std::filesystem::temp_directory_path());
  file.write(bytes);
  return undo_plan{file.path()};
}

TEST(UndoPlan, ReadsFormats1And2AndOmitsFinishedSteps) {
  for (const auto& bytes : {plan_of_format_1, plan_of_format_2}) {
    auto plan = open_plan(bytes + ".");
    EXPECT_EQ(plan.header.cluster_id, 7U);
    EXPECT_EQ(plan.header.revision, 9);
    EXPECT_EQ(plan.header.inverse_arguments, " --prefix ''");
    std::string steps;
    plan.for_each([&](const undo_step& step) { steps += step.ShortDebugString(); });
    EXPECT_EQ(steps, R"(type: DELETE kv { key: "b" mod_revision: 9 })");
  }
}

TEST(UndoPlan, RejectsEveryTruncationAndAFlippedBitInEveryByte) {
  for (std::size_t at = 0; at < plan_of_format_1.size(); ++at) {
    auto bytes = plan_of_format_1;
    bytes[at] ^= 1;
    EXPECT_THROW(open_plan(bytes), command_failed) << at;
    EXPECT_THROW(open_plan(bytes.substr(0, at)), command_failed) << at;
  }
}

} // namespace
} // namespace troupe::ctl
