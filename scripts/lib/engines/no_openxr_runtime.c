// Replaces the OpenXR loader in the template for Windows. Wine has no OpenXR runtime to load.
#include <openxr/openxr.h>

XrResult xrGetInstanceProcAddr(XrInstance instance, const char *name, PFN_xrVoidFunction *function) {
  *function = NULL;
  return XR_ERROR_RUNTIME_UNAVAILABLE;
}
