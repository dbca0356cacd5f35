#pragma once

#include "apps/troupectl/target/backup_target.hpp"

#include <curl/curl.h>
#include <dlfcn.h>
#include <string>

namespace troupe::ctl {

/// The functions of libcurl. It is loaded on first use, because it and its 30 libraries would take
/// a quarter of the time of every command. deploy/packaging adds it to the packages by name.
class curl_library {
  template <class Function>
  Function* find(const char* name) const {
    void* found = handle_ != nullptr ? dlsym(handle_, name) : nullptr;
    if (found == nullptr)
      throw target_error(std::string{"S3 needs libcurl 7.88 or later: "} + dlerror());
    return reinterpret_cast<Function*>(found);
  }

  void* handle_ = dlopen("libcurl.so.4", RTLD_LAZY);

public:
  decltype(&curl_easy_init) easy_init = find<decltype(curl_easy_init)>("curl_easy_init");
  decltype(&curl_easy_cleanup) easy_cleanup =
    find<decltype(curl_easy_cleanup)>("curl_easy_cleanup");
  decltype(&curl_easy_reset) easy_reset = find<decltype(curl_easy_reset)>("curl_easy_reset");
  decltype(&curl_easy_setopt) easy_setopt = find<decltype(curl_easy_setopt)>("curl_easy_setopt");
  decltype(&curl_easy_perform) easy_perform =
    find<decltype(curl_easy_perform)>("curl_easy_perform");
  decltype(&curl_easy_strerror) easy_strerror =
    find<decltype(curl_easy_strerror)>("curl_easy_strerror");
  decltype(&curl_easy_getinfo) easy_getinfo =
    find<decltype(curl_easy_getinfo)>("curl_easy_getinfo");
  decltype(&curl_easy_nextheader) easy_nextheader =
    find<decltype(curl_easy_nextheader)>("curl_easy_nextheader");
  decltype(&curl_slist_append) slist_append =
    find<decltype(curl_slist_append)>("curl_slist_append");
  decltype(&curl_slist_free_all) slist_free_all =
    find<decltype(curl_slist_free_all)>("curl_slist_free_all");
};

/// @throws target_error if it is not installed.
inline const curl_library& libcurl() {
  static const curl_library loaded;
  return loaded;
}

} // namespace troupe::ctl
