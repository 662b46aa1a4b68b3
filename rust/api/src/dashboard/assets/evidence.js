// Plays a report's movement, from above and close up, together with its voice.

import { button, element, setText } from "./dom.js";
import { shortened } from "./format.js";

const SPAN_MS = 30_000;
/** A longer gap between two samples is a rest, and is not interpolated. */
const GAP_MAX_MS = 400;
const TRAIL_MS = 1000;
const DRIFT_MAX_MS = 200;
const [WIDTH, HEIGHT] = [1200, 760];
const COLORS = ["#2f81d6", "#d9731a", "#2a9d5c", "#c2479b", "#8a6fdf", "#1d9fa8"];
const GRID_COLOR = "#8884";

/** `fetchVoice` is null for a report without voice. The voice is fetched when it is first played. */
export function evidencePlayer(tracks, fetchVoice) {
  if (tracks.length === 0 && !fetchVoice) {
    return { element: element("p", { class: "note" }, "No movement was recorded, or newer reports have needed its space."), close() {} };
  }
  const first = fetchVoice ? 0 : Math.min(...tracks.map((track) => track.samples[0].time_ms));
  let [time, frame] = [first, null];
  const views = tracks.length > 0 ? movementViews(tracks, () => show(time)) : null;
  const [audio, clock, error] = [element("audio"), element("span"), element("span", { class: "error", role: "alert" })];
  const slider = element("input", { type: "range", max: SPAN_MS, step: 50, "aria-label": "Time", input: () => show(slider.valueAsNumber) });
  const toggle = button("Play", () => (frame === null ? play() : pause()), { class: "play" });

  function show(at) {
    slider.value = time = Math.min(at, SPAN_MS);
    setText(clock, `${(time / 1000).toFixed(1)} s`);
    views?.draw(time);
  }
  function step(before) {
    frame = requestAnimationFrame((now) => {
      show(time + now - (before ?? now));
      if (time === SPAN_MS) return pause();
      if (!audio.seeking && Math.abs(audio.currentTime - Math.min(time / 1000, audio.duration)) > DRIFT_MAX_MS / 1000) audio.currentTime = time / 1000;
      // Playing audio that has ended would restart it. A pause rejects the promise.
      if (audio.paused && !audio.ended && audio.duration) audio.play().catch(() => {});
      step(now);
    });
  }
  async function play() {
    toggle.disabled = true;
    if (fetchVoice && !audio.src) await loadVoice().catch((failure) => setText(error, `No voice. ${failure.message}`));
    toggle.disabled = false;
    if (!toggle.isConnected) return close();
    if (time === SPAN_MS) show(first);
    setText(toggle, "Pause");
    toggle.focus();
    step();
  }
  async function loadVoice() {
    const bytes = Uint8Array.from((await fetchVoice()).ogg.match(/../g), (digits) => parseInt(digits, 16));
    audio.onerror = () => setText(error, "This browser cannot play the voice.");
    audio.src = URL.createObjectURL(new Blob([bytes], { type: "audio/ogg" }));
    setText(error, "");
  }
  function pause() {
    cancelAnimationFrame(frame);
    frame = null;
    audio.pause();
    setText(toggle, "Play");
  }
  function close() {
    pause();
    URL.revokeObjectURL(audio.src);
  }
  show(first);
  return { element: element("div", { class: "evidence" }, views?.element, element("div", { class: "transport" }, toggle, slider, clock, error, audio)), close };
}

/** The operator can follow any track, because a player can name a distant decoy "Head". */
function movementViews(tracks, redraw) {
  const choice = element("select", { change: follow }, ...tracks.map((track) => element("option", {}, shortened(track.name, 24))));
  choice.selectedIndex = Math.max(0, tracks.findIndex((track) => /head|camera/i.test(track.name)));
  let views = viewsAround(tracks[choice.selectedIndex], tracks, redraw);
  function follow() {
    const previous = views;
    views = viewsAround(tracks[choice.selectedIndex], tracks, redraw);
    previous.element.replaceWith(views.element);
    redraw();
  }
  return { element: element("div", {}, element("p", {}, element("label", {}, "Follow ", choice)), views.element), draw: (time) => views.draw(time) };
}

function viewsAround(head, tracks, redraw) {
  const [closeUp, map] = ["Close-up", "From above"].map((name) => element("canvas", { width: WIDTH, height: HEIGHT, role: "img", "aria-label": name }));
  const turn = element("input", { type: "range", min: -180, max: 180, value: 25, "aria-label": "Direction of the close-up", input: redraw });
  const figure = (canvas, ...caption) => element("figure", {}, canvas, element("figcaption", {}, ...caption));

  const [[left, right], [back, front]] = [0, 2].map((axis) => {
    const values = head.samples.map((sample) => sample.position[axis]);
    return [Math.min(...values), Math.max(...values)];
  });
  const mapSize = 1.2 * Math.max(right - left, front - back) + 2;
  const above = { center: [(left + right) / 2, 0, (back + front) / 2], yaw: 0, pitch: Math.PI / 2, size: mapSize, cell: 10 ** Math.floor(Math.log10(mapSize / 2)) };
  // The close-up faces the player's usual direction, because following the head would shake it.
  const facing = head.samples.map((sample) => forward(sample.rotation)).reduce((sum, it) => along(sum, it, 1));
  return {
    element: element("div", { class: "views" }, figure(closeUp, "Close-up. Turn it:", turn), figure(map, `From above, on a grid of ${above.cell} m`)),
    draw(time) {
      const [x, y, z] = (poseAt(head, time) ?? head.samples[0]).position;
      const yaw = Math.atan2(facing[0], facing[2]) + (turn.valueAsNumber * Math.PI) / 180;
      drawView(closeUp, { center: [x, y - 0.6, z], yaw, pitch: 0.25, size: 2.8, cell: 1, hasNames: true }, tracks, head, time, [time - TRAIL_MS, time]);
      drawView(map, above, tracks, head, time, [0, SPAN_MS]);
    },
  };
}

/** Draws an orthographic view that is `size` meters high, with the trails between two times. */
function drawView(canvas, { center, yaw, pitch, size, cell, hasNames }, tracks, head, time, [from, to]) {
  const [pen, scale] = [canvas.getContext("2d"), HEIGHT / size];
  const project = (point) => {
    const [x, y, z] = along(point, center, -1);
    const [side, near] = [x * Math.cos(yaw) - z * Math.sin(yaw), x * Math.sin(yaw) + z * Math.cos(yaw)];
    return [WIDTH / 2 + scale * side, HEIGHT / 2 - scale * (y * Math.cos(pitch) - near * Math.sin(pitch))];
  };
  const line = (points, color, width) => {
    [pen.strokeStyle, pen.lineWidth] = [color, width];
    pen.beginPath();
    for (const point of points) pen.lineTo(...project(point));
    pen.stroke();
  };
  pen.clearRect(0, 0, WIDTH, HEIGHT);
  [pen.font, pen.lineCap, pen.lineJoin] = ["22px system-ui", "round", "round"];
  const [cells, [x, , z]] = [Math.round(size / cell), center.map((it) => Math.round(it / cell))];
  const corner = (column, row) => [(x + column) * cell, 0, (z + row) * cell];
  for (let index = -cells; index <= cells; index++) {
    line([corner(index, -cells), corner(index, cells)], GRID_COLOR, 2);
    line([corner(-cells, index), corner(cells, index)], GRID_COLOR, 2);
  }
  tracks.forEach((track, index) => {
    const [color, pose] = [COLORS[index % COLORS.length], poseAt(track, time)];
    const trail = track.samples.filter((sample) => from <= sample.time_ms && sample.time_ms <= to);
    line(trail.map((sample) => sample.position), `${color}70`, 2);
    if (!pose) return;
    const radius = Math.max(track === head ? 0.11 : 0.05, 6 / scale);
    const [left, top] = project(pose.position);
    line([pose.position, along(pose.position, forward(pose.rotation), 3 * radius)], color, 6);
    pen.fillStyle = color;
    pen.beginPath();
    pen.arc(left, top, radius * scale, 0, 2 * Math.PI);
    pen.fill();
    if (hasNames) pen.fillText(shortened(track.name, 24), left + radius * scale + 6, top - radius * scale);
  });
}

/** Returns null before the first sample. */
function poseAt({ samples }, time) {
  const index = samples.findLastIndex((sample) => sample.time_ms <= time);
  const [before, after] = [samples[index], samples[index + 1]];
  if (!before || !after || after.time_ms - before.time_ms > GAP_MAX_MS) return before ?? null;
  const share = (time - before.time_ms) / (after.time_ms - before.time_ms);
  return { ...before, position: along(before.position, along(after.position, before.position, -1), share) };
}

const along = (point, direction, distance) => point.map((it, axis) => it + distance * direction[axis]);
/** Returns the direction of a rotation's negative z axis. */
const forward = ([x, y, z, w]) => [-2 * (x * z + w * y), -2 * (y * z - w * x), 2 * (x * x + y * y) - 1];
