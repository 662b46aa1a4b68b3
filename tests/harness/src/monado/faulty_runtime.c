// An OpenXR runtime that forwards all calls to another one, and adds the fault whose name is in a
// file. `faulty_runtime.rs` describes the faults. Only the needed parts of OpenXR are declared.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { RUNTIME_FAILURE = -2, FUNCTION_UNSUPPORTED = -7, SESSION_LOST = -17 };
enum { REFERENCE_SPACE_STAGE = 3, NAME_BYTES = 32, SPACES_MAX = 1024 };

typedef uint64_t Handle;
typedef struct { float x, y, z; } Vector;
typedef struct { Vector axis; float w; } Quaternion;
typedef struct { int32_t type; void *next; } Header;
typedef struct { uint64_t flags; Quaternion orientation; Vector position; } LocationData;
typedef struct { uint64_t flags; Vector linear, angular; } VelocityData;
typedef struct { Header header; LocationData data; } Location;
typedef struct { Header header; VelocityData data; } Velocity;
typedef struct { Header header; uint32_t count; void *items; } List;
typedef struct { Header header; Handle base; int64_t time; uint32_t count; const Handle *spaces; } LocateInfo;
typedef struct { Header header; int32_t kind; } ReferenceSpaceInfo;
typedef int32_t (*GetProcAddr)(Handle, const char *, void **);
typedef struct { int32_t type; uint32_t version; size_t size; uint32_t interface; uint64_t api; GetProcAddr get; } RuntimeRequest;

static struct {
  GetProcAddr get_proc_addr;
  int32_t (*create_reference_space)(Handle, const ReferenceSpaceInfo *, Handle *);
  int32_t (*create_action_space)(Handle, const void *, Handle *);
  int32_t (*locate_space)(Handle, Handle, int64_t, Location *);
  int32_t (*locate_spaces)(Handle, const LocateInfo *, List *);
  int32_t (*convert_time)(Handle, const void *, int64_t *);
} next;

typedef enum { OTHER, STAGE, CONTROLLER } SpaceKind;
typedef struct { Handle handle; SpaceKind kind; LocationData last; } Space;

static Space spaces[SPACES_MAX];
static _Atomic int space_count;
// The test writes to this file while the game runs.
static const char *fault;

static bool has(const char *name) { return strncmp(fault, name, NAME_BYTES) == 0; }

static bool has_on_thread(const char *name) {
  char thread[16] = "";
  return has(name) && prctl(PR_GET_NAME, thread) == 0 && strcmp(thread, "synced-openxr") == 0;
}

// Searches backward, because the runtime reuses the handles of destroyed spaces.
static Space *find(Handle handle) {
  int index = space_count - 1;
  while (index > 0 && spaces[index].handle != handle) index--;
  return &spaces[index];
}

static void remember(Handle handle, SpaceKind kind) {
  if (space_count == SPACES_MAX) abort();
  spaces[space_count] = (Space){.handle = handle, .kind = kind};
  space_count++;
}

static Vector cross(Vector a, Vector b) {
  return (Vector){a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x};
}

static Vector unrotate(Quaternion q, Vector v) {
  Vector once = cross(v, q.axis), twice = cross(once, q.axis);
  return (Vector){v.x + 2 * (q.w * once.x + twice.x), v.y + 2 * (q.w * once.y + twice.y), v.z + 2 * (q.w * once.z + twice.z)};
}

static int32_t before_locating(void) {
  static _Atomic unsigned calls;
  while (has_on_thread("Hang")) usleep(10000);
  if (has_on_thread("RareFailure") && calls++ % 500 == 0) return RUNTIME_FAILURE;
  return has_on_thread("SessionLost") ? SESSION_LOST : 0;
}

static void distort(Handle handle, Handle base, LocationData *location, VelocityData *velocity) {
  static _Atomic unsigned calls;
  Space *space = find(handle);
  if (has("NoStage") && (space->kind == STAGE || find(base)->kind == STAGE)) location->flags = 0;
  if (space->kind != CONTROLLER) return;
  if (has_on_thread("Frozen")) *location = space->last;
  space->last = *location;
  Quaternion *q = &location->orientation;
  if (has_on_thread("AtTheHead")) location->position = (Vector){0, 1.6f, 0};
  if (has("InvalidPoses") && calls++ % 7 == 0) location->position.x = calls % 2 ? NAN : 1e8f;
  if (has_on_thread("LongQuaternions")) *q = (Quaternion){{q->axis.x * 1.2f, q->axis.y * 1.2f, q->axis.z * 1.2f}, q->w * 1.2f};
  if (velocity && has("InvalidVelocities")) velocity->linear.y = velocity->angular.y = NAN;
  if (velocity && has("LocalVelocities")) {
    // The tests' hands are nearly upright, so the controller is taken to point down.
    Quaternion down = {{M_SQRT1_2, 0, 0}, M_SQRT1_2};
    velocity->linear = unrotate(down, unrotate(*q, velocity->linear));
    velocity->angular = unrotate(down, unrotate(*q, velocity->angular));
  }
}

static int32_t locate_space(Handle space, Handle base, int64_t time, Location *location) {
  int32_t result = before_locating();
  if (result == 0) result = next.locate_space(space, base, time, location);
  Velocity *velocity = location->header.next;
  if (result == 0) distort(space, base, &location->data, velocity ? &velocity->data : NULL);
  return result;
}

static int32_t locate_spaces(Handle session, const LocateInfo *info, List *locations) {
  int32_t result = before_locating();
  if (result == 0) result = next.locate_spaces(session, info, locations);
  List *velocities = locations->header.next;
  for (uint32_t index = 0; result == 0 && index < info->count; index++) {
    VelocityData *velocity = velocities ? (VelocityData *)velocities->items + index : NULL;
    distort(info->spaces[index], info->base, (LocationData *)locations->items + index, velocity);
  }
  return result;
}

static int32_t convert_time(Handle instance, const void *timespec, int64_t *time) {
  if (has("NoTime")) return FUNCTION_UNSUPPORTED;
  int32_t result = next.convert_time(instance, timespec, time);
  if (has("ClockJump")) *time += 5000000000;
  if (has("ZeroTime")) *time = 0;
  return result;
}

static int32_t create_reference_space(Handle session, const ReferenceSpaceInfo *info, Handle *space) {
  int32_t result = next.create_reference_space(session, info, space);
  if (result == 0) remember(*space, info->kind == REFERENCE_SPACE_STAGE ? STAGE : OTHER);
  return result;
}

static int32_t create_action_space(Handle session, const void *info, Handle *space) {
  int32_t result = next.create_action_space(session, info, space);
  if (result == 0) remember(*space, CONTROLLER);
  return result;
}

static int32_t get_proc_addr(Handle instance, const char *name, void **function) {
  const struct { const char *name; void *next, *own; } replaced[] = {
      {"xrCreateReferenceSpace", &next.create_reference_space, create_reference_space},
      {"xrCreateActionSpace", &next.create_action_space, create_action_space},
      {"xrLocateSpace", &next.locate_space, locate_space},
      {"xrLocateSpaces", &next.locate_spaces, locate_spaces},
      {"xrConvertTimespecTimeToTimeKHR", &next.convert_time, convert_time},
  };
  int32_t result = next.get_proc_addr(instance, name, function);
  for (size_t index = 0; result == 0 && index < sizeof replaced / sizeof *replaced; index++) {
    if (strcmp(name, replaced[index].name) != 0) continue;
    memcpy(replaced[index].next, function, sizeof *function);
    *function = replaced[index].own;
  }
  return result;
}

int32_t xrNegotiateLoaderRuntimeInterface(const void *loader, RuntimeRequest *request) {
  fault = mmap(NULL, NAME_BYTES, PROT_READ, MAP_SHARED, open(getenv("SYNCED_NODE_XR_FAULT"), O_RDONLY), 0);
  void *runtime = dlopen(getenv("SYNCED_NODE_XR_RUNTIME"), RTLD_NOW);
  if (fault == MAP_FAILED || !runtime) return RUNTIME_FAILURE;
  remember(0, OTHER);
  int32_t (*negotiate)(const void *, RuntimeRequest *) = dlsym(runtime, "xrNegotiateLoaderRuntimeInterface");
  int32_t result = negotiate(loader, request);
  next.get_proc_addr = request->get;
  request->get = get_proc_addr;
  return result;
}
