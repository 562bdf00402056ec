// This file draws charts. In each, x counts the steps of the sheet, and y runs from 0 at the top to 100.

const timeAt = (sheet, x) => Date.parse(sheet.from) + x * sheet.stepSeconds * 1000;
const xOf = (sheet, time) => (new Date(time) - Date.parse(sheet.from)) / sheet.stepSeconds / 1000;
const yOf = (value, top) => Number((100 - 100 * value / top).toFixed(1));
const highestOf = chart => Math.max(0, ...chart.lines.flatMap(line => line.values));
const toneOf = (line, i) => line.bad ? "error" : i;
const path = (name, tone, d) => d && toned(tone, svg("path", {class: name, d}));
const bar = (x, y, count) => count < 40 ? `M${x}.03 100V${y}h.94V100z` : `M${x}.1 100V${y}h.8V100z`;

function canvas(sheet, name, label, ...shapes) {
  const viewBox = `0 0 ${sheet.points} 100`;
  return svg("svg", {class: name, viewBox, preserveAspectRatio: "none", role: "img", "aria-label": label}, shapes);
}

// topOf returns the end of the y axis: the capacity, or a round value whose half is round, too.
function topOf(chart) {
  const highest = highestOf(chart);
  if (chart.capacity >= highest) return chart.capacity;
  const least = chart.unit === "cores" ? 0.002 : 2;
  const needed = Math.max(highest, least);
  const [size] = scaleOf(chart.unit, needed);
  const magnitude = size * 10 ** Math.floor(Math.log10(needed / size));
  return magnitude * [1, 2, 4, 6, 8, 10, 20].find(factor => factor * magnitude >= needed);
}

// curve draws each run of values by itself, so that no line crosses a gap.
function curve(values, top, tone) {
  let line = "";
  let area = "";
  let run = "";
  let start = 0;
  values.forEach((value, x) => {
    if (value == null) return;
    const y = yOf(value, top);
    if (values[x - 1] == null) {
      start = x;
      run = `M${x} ${y}`;
    }
    run += `L${x}.5 ${y}`;
    if (values[x + 1] == null) {
      line += `${run}h.5`;
      area += `${run}h.5V100H${start}z`;
    }
  });
  return [path("area", tone, area), path("line", tone, line)];
}

// bars draws counts. The lowest bar is still visible, as one failure among many requests must be.
function bars(values, top, tone) {
  return path("bars", tone, values.map((value, x) => value ? bar(x, Math.min(98, yOf(value, top)), values.length) : "").join(""));
}

function shapesOf(chart, top) {
  const shape = chart.unit === "count" ? bars : curve;
  return chart.lines.map((line, i) => shape(line.values, top, toneOf(line, i)));
}

function valuesAt(chart, x) {
  return chart.lines.map((line, i) => el("p", dot(toneOf(line, i)), `${line.label}: `, el("b", quantity(chart.unit, line.values[x]))));
}

function spark(sheet, chart) {
  const top = Math.max(chart.capacity ?? 0, highestOf(chart)) || 1;
  return withTip(sheet, canvas(sheet, "spark", chart.title, shapesOf(chart, top)), x => valuesAt(chart, x));
}

// strip draws the worst state of each step. The part of a step in which a site did not work is red.
function strip(sheet, subject) {
  const states = Array.from({length: sheet.points}, (_, x) => subject.states?.[x] ?? "");
  const shapes = [...new Set(states)].map(state =>
    path(state ? "bars" : "gap", state, states.map((other, x) => other === state ? bar(x, 0, sheet.points) : "").join("")));
  const availability = subject.charts.find(chart => chart.unit === "percent");
  const down = availability?.lines[0].values.map(value => 100 - (value ?? 100)) ?? [];
  return withTip(sheet, canvas(sheet, "strip", "states", shapes, bars(down, 100, "error")), x =>
    [el("p", dot(states[x]), states[x] || "no records"), availability && valuesAt(availability, x)]);
}

// plot draws a chart with axes, gaps and marks for events.
function plot(sheet, chart, events) {
  const within = x => Math.min(sheet.points, Math.max(0, x));
  const gaps = (sheet.gaps ?? []).map(gap => `M${within(xOf(sheet, gap.from))} 0V100H${within(xOf(sheet, gap.to))}V0z`);
  if (chart.unit === "count") { // a missing bar would look like zero
    gaps.push(...chart.lines[0].values.map((value, x) => value == null ? `M${x} 0V100h1V0z` : ""));
  }
  const levels = [0, 0.5, 1];
  const marks = events.map(event => ({...event, x: xOf(sheet, event.time)})).filter(mark => mark.x === within(mark.x));
  const weight = mark => ["info", "warning", "error"].indexOf(mark.severity);
  marks.sort((a, b) => weight(a) - weight(b)); // the worst is drawn last, on top
  const drawing = canvas(sheet, "chart", chart.title,
    path("gap", "", gaps.join("")),
    path("rule", "", levels.map(level => `M0 ${100 * level}H${sheet.points}`).join("")),
    shapesOf(chart, topOf(chart)),
    marks.filter(mark => !isRoutine(mark)).map(mark => path("mark", mark.severity, `M${mark.x} -3V100`)));
  const box = el("div.plot", drawing, timeAxis(sheet),
    levels.map(level => styled(el("span.y.muted", quantity(chart.unit, level * topOf(chart))), {top: percent(1 - level)})),
    marks.map(mark => styled(dot(mark.severity), {left: percent(mark.x / sheet.points)})));
  const reach = Math.max(0.5, sheet.points / 150);
  return withTip(sheet, box, x => {
    const near = marks.filter(mark => Math.abs(mark.x - x - 0.5) <= reach).slice(-6).sort((a, b) => a.x - b.x);
    return [valuesAt(chart, x), near.map(mark => el("p", dot(mark.severity), `${clock(mark.time)} `, about(mark)))];
  });
}

const isRoutine = event => event.type === "backup" && event.severity === "info";

// timeAxis returns up to eight labels at round local times.
function timeAxis(sheet) {
  const day = 24 * 60;
  const minutes = sheet.points * sheet.stepSeconds / 60;
  const distance = [2, 5, 10, 15, 30, 60, 120, 240, 360, 720, day, 2 * day].find(d => minutes / d <= 8) ?? 5 * day;
  const labels = [];
  for (let minute = 0; minute < minutes + day; minute += distance) {
    const time = new Date(sheet.from).setHours(0, minute, 0, 0);
    const fraction = xOf(sheet, time) / sheet.points;
    if (fraction < 0 || fraction > 0.98) continue;
    labels.push(styled(el("span.x.muted", minute % day ? clock(time) : date(time)), {left: percent(fraction)}));
  }
  return labels;
}

const tip = document.getElementById("tip");
const hideTip = () => { tip.hidden = true; };

// withTip shows what describe returns for the step under the pointer, or under a finger.
function withTip(sheet, element, describe) {
  const show = pointer => {
    const box = element.getBoundingClientRect();
    const x = Math.floor((pointer.clientX - box.left) / box.width * sheet.points);
    if (x < 0 || x >= sheet.points) return hideTip();
    const step = `${dateAndClock(timeAt(sheet, x))} to ${clock(timeAt(sheet, x + 1))}`;
    tip.replaceChildren(el("div", el("p.muted", step), describe(x)));
    tip.hidden = false;
    const left = Math.min(pointer.clientX + 14, document.documentElement.clientWidth - tip.offsetWidth - 8);
    const above = pointer.clientY - tip.offsetHeight - 14;
    styled(tip, {left: `${left}px`, top: `${above > 0 ? above : pointer.clientY + 18}px`});
  };
  element.addEventListener("mousemove", show);
  element.addEventListener("click", show);
  element.addEventListener("mouseleave", hideTip);
  return element;
}
