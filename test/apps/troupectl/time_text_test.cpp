#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/command_line/time_text.hpp"

#include <cstdlib>
#include <ctime>
#include <gtest/gtest.h>

namespace troupe::ctl {
namespace {

class typed_times : public testing::Test {
protected:
  typed_times() {
    set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
  }

  ~typed_times() override {
    ::unsetenv("TZ");
    ::tzset();
  }

  static void set_zone(const char* rule) {
    ::setenv("TZ", rule, 1);
    ::tzset();
  }

  /// Parses `text` at the time `now`.
  static std::string understood(const std::string& text, const char* now = "2026-03-01T12:00Z") {
    return time_text(parse_time(text, parse_time(now, 0)));
  }
};

TEST_F(typed_times, parses_relative_local_and_rfc_3339_times) {
  EXPECT_EQ(parse_time("2026-03-01T12:00Z", 0), 1'772'366'400'000);
  EXPECT_EQ(understood("10m ago"), "2026-03-01T12:50:00.000+01:00");
  EXPECT_EQ(understood("1 day 1.5 hours ago"), "2026-02-28T11:30:00.000+01:00");
  EXPECT_EQ(understood("9:05"), "2026-03-01T09:05:00.000+01:00");
  EXPECT_EQ(understood("yesterday 23:59:58"), "2026-02-28T23:59:58.000+01:00");
  EXPECT_EQ(understood("2026-07-01 14:05"), "2026-07-01T14:05:00.000+02:00");
  EXPECT_EQ(understood("2026-07-01 14:05 UTC"), "2026-07-01T16:05:00.000+02:00");
  EXPECT_EQ(understood("2026-01-02T03:04:05.678901Z"), "2026-01-02T04:04:05.678+01:00");
  EXPECT_EQ(understood("2026-01-02T03:04:05.5-03:30"), "2026-01-02T07:34:05.500+01:00");
}

TEST_F(typed_times, takes_a_missing_date_from_the_typed_zone) {
  set_zone("PST8PDT,M3.2.0,M11.1.0");
  const auto* now = "2026-12-30T01:50Z";
  for (const auto* text : {"01:45 UTC", "01:45Z", "today 10:45 +09:00", "17:45", "17:45 PST",
                           "Dec 30 01:45 UTC", "today 17:45 -0800"})
    EXPECT_EQ(understood(text, now), "2026-12-29T17:45:00.000-08:00") << text;
  EXPECT_EQ(understood("yesterday 01:45 UTC", now), "2026-12-28T17:45:00.000-08:00");
  set_zone("JST-9");
  EXPECT_EQ(understood("23:45 UTC", "2026-12-31T23:50Z"), "2027-01-01T08:45:00.000+09:00");
  EXPECT_EQ(understood("Dec 31 23:00", "2026-12-31T23:50Z"), "2026-12-31T23:00:00.000+09:00");
}

TEST_F(typed_times, accepts_the_spellings_of_people_and_of_date) {
  for (const auto* text : {"Yesterday 14:05",
                           " yesterday 14:05 ",
                           "yesterday 14:05\r",
                           "yesterday at 2:05 PM",
                           "2:05pm yesterday",
                           "yesterday, 2:05\u202fp.m.",
                           "yesterday 13:05 utc",
                           "22 hrs, 55 Min AGO\r\n",
                           "Sat Feb 28 14:05:00 CET 2026",
                           "Sat Feb 28 01:05:00 PM UTC 2026",
                           "Sat 28 Feb 13:05:00 GMT 2026",
                           "Sat 28 Feb 2026 02:05:00 PM CET",
                           "Sat, 28 Feb 2026 08:05:00 -0500",
                           "Sat Feb 28 10:05:00 -03 2026",
                           "Feb 28 14:05:00",
                           "February 28, 2026 14:05",
                           "2026-02-28T14:05:00,000000000+01:00",
                           "2026-02-28 14:05:00 +0100 CET",
                           "2026-02-28 13:05:00 +0000 UTC",
                           "Sat 2026-02-28 14:05:00 CET"})
    EXPECT_EQ(understood(text), "2026-02-28T14:05:00.000+01:00") << text;
  EXPECT_EQ(understood("Sun Mar  1 12:05:00 AM CET 2026"), "2026-03-01T00:05:00.000+01:00");
  EXPECT_EQ(understood("today 12pm"), "2026-03-01T12:00:00.000+01:00");
  EXPECT_EQ(understood("2026-10-25 02:30 CEST"), "2026-10-25T02:30:00.000+02:00");
}

TEST_F(typed_times, takes_a_day_as_its_start_only_where_that_is_asked_for) {
  const auto now = parse_time("2026-03-01T12:00Z", 0);
  for (const auto* text : {"yesterday", "2026-02-28", "Feb 28", "Sat 28 Feb 2026"}) {
    EXPECT_EQ(time_text(parse_time(text, now, true)), "2026-02-28T00:00:00.000+01:00") << text;
    EXPECT_THROW(parse_time(text, now), command_failed) << text;
  }
  for (const auto* text : {"", "Friday", "yesterday 2026-02-28", "2026-02-30", "yesterday soon"})
    EXPECT_THROW(parse_time(text, now, true), command_failed) << text;
}

TEST_F(typed_times, rejects_malformed_contradictory_skipped_and_repeated_times) {
  for (const auto* text : {"",
                           " ago",
                           "10m",
                           "10 ago",
                           "-5m ago",
                           "2 months ago",
                           "999999w ago",
                           "25:00",
                           "14:05 pm",
                           "14",
                           "2026-03-01",
                           "2026-02-30 10:00",
                           "2026-03-29 02:30",
                           "2026-10-25 02:30",
                           "14:05 IST",
                           "14:05 CEST",
                           "14:05 UTC+02",
                           "14:05 15:05",
                           "Friday 14:05",
                           "Fri Feb 28 14:05 2026",
                           "yesterday 2026-02-28 14:05",
                           "01/02/2026 14:05",
                           "tomorrow 14:05",
                           "2:05 ago"})
    EXPECT_THROW(understood(text), command_failed) << text;
}

TEST(typed_periods, ignore_case_except_for_an_m_that_may_mean_months) {
  using std::chrono::days;
  EXPECT_EQ(parse_period("30D"), days{30});
  EXPECT_EQ(parse_period(" 2 Wks\r"), days{14});
  EXPECT_EQ(parse_period("1y"), days{365});
  for (const auto* text : {"6M", "6mo", "", "7", "d"})
    EXPECT_FALSE(parse_period(text)) << text;
}

} // namespace
} // namespace troupe::ctl
