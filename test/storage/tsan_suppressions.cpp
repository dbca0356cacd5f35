#ifdef __SANITIZE_THREAD__
// The library is not instrumented: the sanitizer sees the bytes that it copies, not how it orders
// them. Where it appends them to a string the stack may end before it names the library.
extern "C" const char* __tsan_default_suppressions() {
  return "race:librocksdb.so\n"
         "race:std::__cxx11::basic_string*::_M_append\n";
}
#endif
