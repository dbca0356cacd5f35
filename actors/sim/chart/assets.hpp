#pragma once

#include <string_view>

/// The files of this directory that embed.cmake compiles into the library.
namespace troupe::sim::chart::assets {

struct file {
  std::string_view text;
  /// In Base64, as a Content Security Policy names it.
  std::string_view sha256;
};

extern const file chart_css;
extern const file page_css;
extern const file page_html;
extern const file page_js;

} // namespace troupe::sim::chart::assets
