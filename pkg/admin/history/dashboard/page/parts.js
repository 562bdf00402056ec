// This file has the parts that both the overview and the details use.

const subjectsOf = sheet => [sheet.sites, sheet.services, sheet.nodes, sheet.workloads, sheet.claims].flatMap(list => list ?? []);
const isSame = (a, b) => a.kind === b.kind && a.name === b.name;
const linkTo = (thing, anchor) => set(anchor, {href: addressOf({kind: thing.kind, name: thing.name})});
const notice = text => toned("warning", el("p.notice", text));
const legend = entries => el("div.legend.muted", entries.map(([tone, text]) => el("span", dot(tone), text)));
const clipped = (selector, text) => set(el(`${selector}.clip`, text), {title: text});
const nameOf = subject => el("div", clipped("b", subject.title), clipped("span.muted", subject.subtitle));

function statePill(subject) {
  if (!subject.state) return set(pill("", "no state"), {title: "It is not in the newest record. It may have been deleted."});
  return set(pill(subject.state, subject.state), {title: subject.cause ?? ""});
}

function section(title, aside, ...content) {
  const id = title.toLowerCase().replaceAll(" ", "-");
  return set(el("section.stack", el("div.spread", el("h2", title), el("div.muted", aside)), content), {id});
}

function banner(state, title, ...lines) {
  const exclamation = "M12 6.5v6.5M12 17v.1";
  const icons = {ready: "M7 12.5l3.5 3.5l6.5-7.5", slow: exclamation, degraded: exclamation, failing: exclamation};
  const icon = svg("svg", {viewBox: "0 0 24 24", "aria-hidden": true}, svg("path", {d: icons[state] ?? "M7 12h.1M12 12h.1M17 12h.1"}));
  return toned(state, el("div.banner", icon, el("div", el("h1", title), lines.map(line => el("p", line)))));
}

function figures(list) {
  return el("div.figures", list.map(figure => el("div", el("span.muted", capital(figure.label)), el("span.value", figure.value))));
}

// expanded has the names of the lists that show all their items. It outlasts a refresh.
const expanded = new Set();

// shortened returns the items of a list that are not minor, and a button that shows the others.
function shortened(name, items, isMinor) {
  const major = items.filter((item, i) => !isMinor(item, i));
  if (major.length === items.length) return {shown: items};
  const button = el("button.link", expanded.has(name) ? `Show fewer ${name}` : `Show all ${items.length} ${name}`);
  button.addEventListener("click", () => {
    if (!expanded.delete(name)) expanded.add(name);
    draw();
  });
  return {shown: expanded.has(name) ? items : major, button};
}

// about returns the text of a statement, in which the name of its thing is a link.
function about(item) {
  const start = item.kind && item.label ? item.text.indexOf(item.label) : -1;
  if (start < 0) return item.text;
  return [item.text.slice(0, start), linkTo(item, el("a.link", item.label)), item.text.slice(start + item.label.length)];
}

// until says when an incident has ended. It returns nothing for another entry of the timeline.
function until(entry) {
  if (entry.type !== "incident") return null;
  if (entry.ongoing) return el("span.muted", " (until now)");
  if (!entry.end) return el("span.muted", " (its end is unknown)");
  return el("span.muted", ` (until ${date(entry.end) === date(entry.time) ? clock(entry.end) : dateAndClock(entry.end)})`);
}

function concerns(list) {
  const {shown, button} = shortened("findings", list, (_, i) => i >= 5);
  return [shown.map(concern => el("div.concern",
    pill(concern.severity, concern.severity),
    el("div", el("p", about(concern)), el("p.muted", concern.remedy)))), button];
}

// notes says what a sheet lacks.
function notes(sheet) {
  const list = (sheet.notes ?? []).map(notice);
  const gap = sheet.gaps?.[0];
  if (gap && xOf(sheet, gap.from) < 0) {
    list.push(el("p.muted", `This ${route().period} has no records before ${dateAndClock(gap.to)}, so the charts show only its end.`));
  }
  return list.length > 0 && el("div.stack", list);
}

// disk shows what fills a disk, up to a number of kinds. A kind has the same color on all disks.
function disk(sheet, d, limit) {
  const all = sheet.nodes.flatMap(node => node.disks ?? []).flatMap(other => other.contents ?? []);
  const labels = [...new Set(all.map(content => content.label))];
  const tone = content => labels.indexOf(content.label);
  const contents = d.contents ?? [];
  const shares = contents.map(content => toned(tone(content), styled(el("div"), {width: percent(content.fraction / d.fraction)})));
  return el("div.stack",
    el("div.spread", el("span", d.dir), el("span.muted", d.use)),
    el("div.meter", toned("", styled(el("div", shares), {width: percent(d.fraction)}))),
    d.forecast && notice(d.forecast),
    el("div", contents.slice(0, limit).map(content => el("div.content",
      el("div.spread", el("span", dot(tone(content)), content.label), el("span", content.value)),
      content.largest && el("p.muted", content.largest)))));
}

// timeline lists incidents, events and gaps by day. Its short form prefers other events to good backups.
function timeline(sheet, events) {
  const gaps = (sheet.gaps ?? []).map(gap => ({time: gap.from, type: "gap", text: `no records until ${dateAndClock(gap.to)}`}));
  const all = [...gaps, ...events].sort((a, b) => Date.parse(a.time) - Date.parse(b.time)).reverse();
  const preferred = [...all].sort((a, b) => isRoutine(a) - isRoutine(b)).slice(0, 40);
  const {shown, button} = shortened("events", all, event => !preferred.includes(event));
  const rows = shown.map((event, i) => {
    const beginsDay = i === 0 || date(event.time) !== date(shown[i - 1].time);
    return [
      beginsDay && el("div.day.muted", longDate(event.time)),
      el("div.event", el("span.muted", clock(event.time)), pill(event.severity, event.type), el("p", about(event), until(event))),
    ];
  });
  return section("Timeline", "Newest first", el("div.card", rows, button, all.length === 0 && el("p.empty", "No events in this period.")));
}
