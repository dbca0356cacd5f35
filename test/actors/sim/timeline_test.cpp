#include "actors/sim/chart/text.hpp"
#include "actors/sim/chart/window.hpp"
#include "actors/sim/core/timeline.hpp"

#include <expat.h>
#include <filesystem>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <memory>

namespace troupe::sim::chart {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsSupersetOf;
using testing::Not;

/// The contents of an SVG document, as an XML parser reads them.
struct image {
  std::vector<std::string> elements;
  /// What a reader sees, from top to bottom.
  std::vector<std::string> texts;
  std::vector<std::string> tooltips;
  std::string* open = nullptr;
};

void start_element(void* data, const char* name, const char** /*attributes*/) {
  auto& result = *static_cast<image*>(data);
  const auto& element = result.elements.emplace_back(name);
  if (element == "text" || element == "title")
    result.open = &(element == "text" ? result.texts : result.tooltips).emplace_back();
}

image parse_image(const std::string& svg) {
  image result;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser{
    XML_ParserCreate("UTF-8"), XML_ParserFree};
  XML_SetUserData(parser.get(), &result);
  XML_SetElementHandler(parser.get(), start_element, [](void* data, const char* /*name*/) {
    static_cast<image*>(data)->open = nullptr;
  });
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const char* text, int size) {
    if (auto* open = static_cast<image*>(data)->open)
      open->append(text, static_cast<std::size_t>(size));
  });
  EXPECT_EQ(XML_Parse(parser.get(), svg.data(), static_cast<int>(svg.size()), 1), XML_STATUS_OK)
    << XML_ErrorString(XML_GetErrorCode(parser.get()));
  return result;
}

class timeline_chart : public testing::Test {
protected:
  trace_event& add(event_type kind, node_number node, std::string text) {
    return run.events.emplace_back(
      trace_event{.kind = kind, .sent = now, .at = now, .from = node, .text = std::move(text)});
  }

  trace_event& send(node_number from, node_number to, std::string text) {
    auto& message = add(event_type::delivered, from, std::move(text));
    message.to = to;
    message.at = now += 1ms;
    return message;
  }

  trace_event& fault(std::string text, sim_time lasts) {
    auto& started = add(event_type::fault, 0, std::move(text));
    started.at += lasts;
    return started;
  }

  /// Adds messages that each change the state of their receiver.
  void count(int first, int last) {
    for (int i = first; i <= last; ++i) {
      send(1, 2, "set(" + std::to_string(i) + ")");
      add(event_type::state, 2, "value=" + std::to_string(i));
    }
  }

  image draw() const {
    return parse_image(draw_timeline(run, timeline_format::svg));
  }

  timeline run{"title", {"a", "b", "c"}, {}};
  sim_time now{0};
};

TEST_F(timeline_chart, folds_repeated_messages_and_keeps_the_fault_before_them) {
  now = 1s;
  add(event_type::crashed, 1, "");
  for (int i = 0; i <= 50; ++i) {
    send(2, 3, "retry(" + std::to_string(i) + ")");
    now += 99ms;
  }
  add(event_type::violation, 0, "all decide");
  const auto texts = draw().texts;
  EXPECT_THAT(texts, IsSupersetOf({"CRASHES", "retry(0)", "50 more messages over 4.9 s: retry",
                                   "all decide"}));
  EXPECT_THAT(texts, Not(Contains("retry(1)")));
}

TEST_F(timeline_chart, keeps_a_repeated_message_that_changes_a_state) {
  for (int i = 0; i <= 10; ++i)
    send(1, 2, "ping(" + std::to_string(i) + ")");
  add(event_type::state, 2, "tired=true");
  add(event_type::violation, 2, "rested");
  EXPECT_THAT(draw().texts, AllOf(Contains("ping(10)"), Not(Contains("ping(9)"))));
}

TEST_F(timeline_chart, thins_out_a_long_way_from_the_fault_to_the_violation) {
  count(1, 1000);
  fault("slow disk", 1h);
  count(1001, 3000);
  add(event_type::violation, 2, "below 3000");
  const auto texts = draw().texts;
  EXPECT_THAT(texts, IsSupersetOf({"set(1000)", "slow disk", "set(1001)", "set(3000)"}));
  EXPECT_THAT(texts, AllOf(Not(Contains("set(1)")), Not(Contains("set(2000)"))));
  EXPECT_THAT(texts, Contains(HasSubstr(" state changes over ")));
  // Each of these messages has a second line, for its state change.
  const auto lines =
    2 * std::ranges::count_if(texts, [](auto& text) { return text.starts_with("set("); });
  EXPECT_LE(lines, window::max_lines);
  EXPECT_GT(lines, window::max_lines - 15);
}

TEST_F(timeline_chart, keeps_the_only_note_long_before_a_violation) {
  count(1, 10);
  add(event_type::note, 1, "decisive");
  count(11, 200);
  add(event_type::violation, 2, "below 200");
  EXPECT_THAT(draw().texts, IsSupersetOf({"decisive", "set(200)"}));
}

TEST_F(timeline_chart, keeps_the_reported_notes_and_a_distinct_one_before_them) {
  add(event_type::note, 1, "decisive");
  count(1, 200);
  fault("slow disk", 1h);
  for (int round = 10; round < 50; ++round) {
    add(event_type::note, 1, "round " + std::to_string(round));
    count(100 * round, 100 * round + 20);
  }
  add(event_type::violation, 2, "done");
  EXPECT_THAT(draw().texts,
              AllOf(IsSupersetOf({"decisive", "slow disk", "round 38", "round 49", "set(4920)"}),
                    Not(Contains("round 25"))));
}

TEST_F(timeline_chart, shows_a_violation_at_its_own_time_with_the_states_of_that_time) {
  count(1, 500);
  const auto marked = now;
  count(501, 1000);
  auto& violation = add(event_type::violation, 2, "linearizable");
  violation.sent = violation.at = marked;
  violation.detail = "no order fits";
  const auto texts = draw().texts;
  const auto explanation = std::ranges::find(texts, "no order fits");
  ASSERT_GT(texts.end() - explanation, 4);
  EXPECT_THAT(std::vector(explanation + 1, explanation + 5),
              ElementsAre("a", "b", "c", "value=500"));
  EXPECT_THAT(texts, Not(Contains("set(1000)")));
}

TEST_F(timeline_chart, shows_what_follows_the_first_fault_if_nothing_is_violated) {
  count(1, 500);
  fault("first", 5ms);
  count(501, 1000);
  fault("second", 5ms);
  const auto texts = draw().texts;
  EXPECT_THAT(texts, IsSupersetOf({"set(500)", "first", "FAULT ENDS", "set(520)"}));
  EXPECT_THAT(texts, AllOf(Not(Contains("set(480)")), Not(Contains("second"))));
}

TEST_F(timeline_chart, shows_the_first_note_after_the_start_if_there_is_no_fault) {
  add(event_type::note, 1, "starts");
  count(1, 500);
  add(event_type::note, 1, "campaigns");
  count(501, 1000);
  EXPECT_THAT(draw().texts, AllOf(Contains("campaigns"), Not(Contains("starts"))));
}

TEST_F(timeline_chart, starts_with_the_states_and_faults_of_that_moment) {
  add(event_type::state, 3, "view(role=idle, peers=[1, 2])");
  fault("early", 1h);
  for (int i = 1; i <= 40; ++i) {
    count(i, i);
    fault("brief", 0ms);
  }
  add(event_type::violation, 0, "broken");
  const auto texts = draw().texts;
  EXPECT_THAT(texts, Contains("peers=[1, 2]").Times(2));
  EXPECT_THAT(texts, IsSupersetOf({"FAULT SINCE 0.000 s", "early"}));
}

TEST_F(timeline_chart, does_not_end_a_fault_that_lasts_as_long_as_the_run) {
  fault("permanent", 3s);
  now = 3s;
  add(event_type::violation, 0, "all decide");
  EXPECT_THAT(draw().texts, AllOf(Contains("permanent"), Not(Contains("FAULT ENDS"))));
}

TEST_F(timeline_chart, leaves_out_background_traffic) {
  send(1, 2, "vote");
  send(1, 2, "heartbeat").background = true;
  send(2, 1, "granted");
  EXPECT_THAT(draw().texts,
              AllOf(Not(Contains("heartbeat")), Contains(HasSubstr("events left out: 1."))));
}

TEST_F(timeline_chart, says_why_a_message_was_lost_or_late_and_who_is_cut_off) {
  fault("split", 1s).cut = {{1, 2}, {2, 1}, {1, 3}, {3, 1}};
  fault("mute", 1s).cut = {{2, 1}, {2, 3}};
  auto& lost = send(1, 2, "vote");
  lost.kind = event_type::lost;
  lost.detail = "partition";
  send(3, 2, "late").at += 300ms;
  EXPECT_THAT(draw().texts,
              IsSupersetOf({"no messages between a and {b, c}",
                            "no messages from b to {a, c} (one way only)", "vote lost: partition",
                            "late (sent 301 ms earlier)", "lost message", "cut off"}));
  EXPECT_THAT(draw().texts, Not(Contains("node is paused")));
}

TEST_F(timeline_chart, starts_an_operation_before_its_messages) {
  send(1, 2, "get");
  send(2, 1, "got(3)");
  add(event_type::operation, 1, "read -> 3").sent = 0ms;
  auto texts = draw().texts;
  std::erase_if(texts, [](auto& text) { return text.size() == 1 || text.ends_with(" s"); });
  EXPECT_THAT(std::vector(texts.end() - 4, texts.end()),
              ElementsAre("calls read", "get", "got(3)", "read -> 3"));
}

TEST_F(timeline_chart, shortens_a_long_label_and_keeps_it_whole_in_a_tooltip) {
  std::string label;
  for (int i = 0; i < 200; ++i)
    label += "ä";
  send(1, 2, label);
  const auto drawn = draw();
  EXPECT_THAT(drawn.texts, Contains(testing::EndsWith("ä…")));
  EXPECT_THAT(drawn.tooltips, Contains(label));
}

TEST_F(timeline_chart, keeps_any_bytes_as_text_in_every_place) {
  const std::string markup = "</script><!--<b>]]>&amp;\"'{}";
  std::string bytes = "\xed\xa0\x80\xef\xbf\xbf\xc0\xaf\xf4\x90\x80\x80";
  for (int i = 0; i < 256; ++i)
    bytes += static_cast<char>(i);
  for (const auto& text : {bytes + "\xe2\x82", markup}) {
    run = {text, {text, text}, {}};
    for (int kind = 0; kind <= static_cast<int>(event_type::violation); ++kind) {
      now += 1ms;
      auto& event = add(static_cast<event_type>(kind), 1, text);
      event.to = 2;
      event.detail = text;
      event.cut = {{1, 2}};
    }
    EXPECT_THAT(draw().elements, AllOf(Not(Contains("b")), Not(Contains("script"))));
    const auto page = draw_timeline(run, timeline_format::html);
    EXPECT_EQ(page, printable(page));
    EXPECT_THAT(page, Not(HasSubstr("<!--")));
    EXPECT_THAT(page, Not(HasSubstr("</script><")));
  }
  EXPECT_THAT(draw().texts, Contains(markup));
}

TEST_F(timeline_chart, draws_a_run_without_events_or_names) {
  run = {};
  EXPECT_THAT(draw().texts, Contains("The run has no events."));
  send(1, 2, "hidden").background = true;
  EXPECT_THAT(draw().texts, IsSupersetOf({"n1", "n2"}));
  EXPECT_THAT(draw_timeline({}, timeline_format::html), HasSubstr("\"rows\":[]"));
}

TEST_F(timeline_chart, gives_the_same_bytes_for_the_same_events) {
  fault("first", 1s).cut = {{1, 2}};
  count(1, 200);
  const auto copy = run;
  for (const auto format : {timeline_format::svg, timeline_format::html})
    EXPECT_EQ(draw_timeline(run, format), draw_timeline(copy, format));
}

TEST_F(timeline_chart, reports_a_file_that_it_cannot_write) {
  const auto fails_with = [](const char* text) {
    return testing::ThrowsMessage<std::runtime_error>(HasSubstr(text));
  };
  EXPECT_THAT([&] { write_timeline(run, "run.png"); }, fails_with(".svg or .html: run.png"));
  EXPECT_FALSE(std::filesystem::exists("run.png"));
  EXPECT_THAT([&] { write_timeline(run, "missing/run.svg"); },
              fails_with("missing/run.svg cannot be written: No such file"));
}

TEST(timeline_text, compares_states_field_by_field) {
  EXPECT_THAT(split_fields(R"(a=f(1, 2), b="x, \"(", c=[{1, 2}])"),
              ElementsAre("a=f(1, 2)", R"(b="x, \"(")", "c=[{1, 2}]"));
  EXPECT_THAT(split_fields("f(1), g(2)"), ElementsAre("f(1)", "g(2)"));
  EXPECT_THAT(changed_fields("s(a=1, b=2)", "s(a=1, b=3)"), ElementsAre("b=3"));
  EXPECT_THAT(changed_fields("a=p(x=1, y=2)", "a=p(x=1, y=3)"), ElementsAre("a.y=3"));
  EXPECT_THAT(changed_fields("a=p(x=1, y=2)", "a=p(x=2, y=3)"), ElementsAre("a=p(x=2, y=3)"));
  EXPECT_THAT(changed_fields("a=p(1, 2)", "a=p(1, 3)"), ElementsAre("a=p(1, 3)"));
}

TEST(timeline_text, wraps_at_spaces_and_line_feeds) {
  EXPECT_THAT(wrap("one two three\nfour", 8, 5), ElementsAre("one two", "three", "four"));
  EXPECT_THAT(wrap("abcdefghijklm", 4, 2), ElementsAre("abcd", "efg…"));
}

} // namespace
} // namespace troupe::sim::chart
