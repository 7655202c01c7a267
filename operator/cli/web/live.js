// Keeps the page current from server-sent events, and says so when it is not.
// Without this script, every page and form still works, but only updates on a reload.

/**
 * The result of one read on the server. It has either `outage` or `title`.
 * @typedef {object} Update
 * @property {string} [outage] Why the content could not be read.
 * @property {boolean} [denied] The login may have ended.
 * @property {string} [title] The title of the page.
 * @property {string} [html] The content of `main`, if it has changed.
 */

/** The server sends an event after every read, so a longer silence is an outage. */
const SILENCE_MS = 15_000;
const RECONNECT_MS = 2000;
const IS_SERVICE = document.getElementById("logout") !== null;
const NO_SERVER = IS_SERVICE
  ? "The server does not answer."
  : "kubectl pvecm ui does not answer. If you have restarted it, open the new address that it printed.";

const main = element("main");
const outage = element("outage");
const logouts = new BroadcastChannel("logout");

/** @type {EventSource | undefined} */
let stream;
let lastEvent = Date.now();
/** When the content was last known to be current. Undefined if the page has no content yet. */
let lastCurrent = outage.hidden ? Date.now() : undefined;

/**
 * @param {string} id
 * @returns {HTMLElement}
 */
function element(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no #${id}`);
  return found;
}

/**
 * Leaves equal text alone, so that a screen reader does not announce it again.
 * @param {Node} node
 * @param {string} text
 */
function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

/** Opens the stream for the current address. A hidden tab has none. */
function connect() {
  stream?.close();
  if (document.hidden) return;
  lastEvent = Date.now();
  stream = new EventSource(`events/${location.pathname.split("/").pop()}${location.search}`);
  stream.onmessage = (event) => receive(JSON.parse(event.data));
  stream.onerror = onStreamError;
}

/** After a response with an error status, the browser does not reconnect by itself. */
function onStreamError() {
  showOutage(NO_SERVER);
  if (!IS_SERVICE || stream?.readyState !== EventSource.CLOSED) return;
  void leaveIfLoggedOut();
  setTimeout(connect, RECONNECT_MS);
}

/** A login that has ended must not leave its data on the screen. */
async function leaveIfLoggedOut() {
  const response = await fetch("/", { method: "HEAD", redirect: "manual" }).catch(() => undefined);
  if (response?.status === 401) location.reload();
}

/** The server ends the streams of a browser that logs out, but a hidden tab has none. */
function onLogoutInOtherTab() {
  main.replaceChildren();
  document.title = "pvecm";
  setTimeout(() => location.reload(), RECONNECT_MS);
}

/** @param {Update} update */
function receive(update) {
  lastEvent = Date.now();
  if (update.outage !== undefined) {
    showOutage(update.outage);
    if (update.denied) void leaveIfLoggedOut();
    return;
  }
  if (update.html !== undefined) {
    const template = document.createElement("template");
    template.innerHTML = update.html;
    morphChildren(main, template.content);
  }
  lastCurrent = lastEvent;
  document.title = update.title ?? "";
  outage.hidden = true;
  setText(element("outage-reason"), "");
  setText(element("live"), "Connected");
}

/** @param {string} reason */
function showOutage(reason) {
  outage.hidden = false;
  document.title = "Not current";
  setText(element("live"), "Not current");
  setText(element("outage-reason"), reason);
  showAge();
}

function showAge() {
  if (lastCurrent === undefined) return;
  const seconds = Math.round((Date.now() - lastCurrent) / 1000);
  const age = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  setText(element("outage-age"), `This is the state of ${age} ago.`);
}

function tick() {
  if (document.hidden) return;
  if (!outage.hidden) showAge();
  else if (Date.now() - lastEvent > SILENCE_MS) showOutage("No update has arrived.");
}

/** The content of a tab that was hidden is old until the first event arrives. */
function onVisibilityChange() {
  connect();
  const isOld = lastCurrent !== undefined && Date.now() - lastCurrent > SILENCE_MS;
  if (document.hidden) document.title = document.title.split(": ")[0] ?? "";
  else if (isOld && outage.hidden) showOutage("Updating.");
}

/**
 * Makes the children of `parent` equal to those of `model`. It changes nodes in place, so the
 * focus, the selection, scroll positions and opened details survive an update.
 * @param {Node} parent
 * @param {Node} model
 */
function morphChildren(parent, model) {
  const old = [...parent.childNodes];
  for (const wanted of [...model.childNodes]) {
    const skipped = old.splice(0, old.findIndex((node) => key(node) === key(wanted)) + 1);
    const match = skipped.pop();
    skipped.forEach((node) => node.remove());
    if (match) morph(match, wanted);
    else parent.insertBefore(wanted, old[0] ?? null);
  }
  old.forEach((node) => node.remove());
}

/**
 * @param {Node} node
 * @returns {string}
 */
function key(node) {
  return node instanceof Element ? `${node.nodeName}#${node.id}` : node.nodeName;
}

/**
 * @param {Node} node
 * @param {Node} model
 */
function morph(node, model) {
  if (node.isEqualNode(model)) return;
  // After an error, a form has input that the address and its updates do not have.
  if (node instanceof Element && node.matches(".fields :is(input, select)")) return;
  if (!(node instanceof Element && model instanceof Element)) {
    node.nodeValue = model.nodeValue;
    return;
  }
  for (const name of new Set([...node.getAttributeNames(), ...model.getAttributeNames()])) {
    const value = model.getAttribute(name);
    if (name === "open" || value === node.getAttribute(name)) continue;
    if (value === null) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  morphChildren(node, model);
}

/**
 * Predicts at once when a part of the what-if diagram is selected.
 * @param {Event} event
 */
function onChange({ target }) {
  if (!(target instanceof HTMLInputElement) || target.form?.id !== "failures") return;
  const query = new URLSearchParams();
  new FormData(target.form).forEach((value, name) => query.append(name, String(value)));
  history.replaceState(null, "", `?${query}`);
  connect();
}

/**
 * An SVG element cannot be a label, so this passes a click on a rail to the link's checkbox.
 * @param {Event} event
 */
function onClick({ target }) {
  const link = target instanceof Element && target.closest(".rail")?.getAttribute("data-link");
  if (link) element(link).querySelector("input")?.click();
}

main.addEventListener("change", onChange);
main.addEventListener("click", onClick);
document.addEventListener("visibilitychange", onVisibilityChange);
document.getElementById("logout")?.addEventListener("submit", () => logouts.postMessage(null));
logouts.onmessage = onLogoutInOtherTab;
// A reload after a refused approval must not send the form again.
history.replaceState(null, "", location.href);
setInterval(tick, 1000);
connect();
