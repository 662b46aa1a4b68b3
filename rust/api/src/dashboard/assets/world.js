// A copy of a room's nodes and players, which follows the room's events.

const collator = new Intl.Collator("en", { numeric: true });

export class World {
  /** Changes whenever a node is added, removed or moved. */
  shape = 0;
  #nodes = new Map();
  #players = new Map();
  /** For each parent's id, or null for the top: the `nodes` below it, and a cached `sorted` list. */
  #children = new Map();

  get size() {
    return this.#nodes.size;
  }

  node(id) {
    return this.#nodes.get(id);
  }

  /** Returns undefined for the server. */
  playerName(id) {
    return id ? `${this.#players.get(id) ?? "away"} (player ${id})` : undefined;
  }

  children(id) {
    const children = this.#children.get(id);
    if (!children) return [];
    return (children.sorted ??= [...children.nodes].sort((a, b) => collator.compare(a.label, b.label)));
  }

  /** A node stores only its `label`, the path from its parent, so that it can move with its descendants. */
  path(node) {
    const parent = this.node(node.parent);
    return parent ? `${this.path(parent)}/${node.label}` : node.label;
  }

  apply({ type, data }) {
    if (type === "syncednode.snapshot") this.#reset(data);
    else if (type === "syncednode.commit") data.changes.forEach((change) => this.#change(change));
  }

  #reset({ nodes, players }) {
    [this.#nodes, this.#children] = [new Map(), new Map()];
    this.#players = new Map(players.map(({ id, name }) => [id, name]));
    this.shape++;
    // Parents have shorter paths, and must be added first.
    nodes.sort((a, b) => a.path.length - b.path.length).forEach((node) => this.#add(node));
  }

  #change(change) {
    const node = this.node(change.node ?? change.id);
    switch (change.op) {
      case "set":
        return void (node.properties[change.property] = change.value);
      case "owner":
        return void (node.owner = change.owner);
      case "spawn":
      case "reshape":
        this.#remove(node);
        return this.#add(change);
      case "reparent":
        this.#remove(node);
        return this.#add({ ...node, parent: change.parent, path: change.path });
      case "despawn":
        return this.#remove(node);
      case "player_joined":
        return void this.#players.set(change.id, change.name);
      case "player_left":
        return void this.#players.delete(change.id);
    }
  }

  #add({ id, parent: parentId, path, name, spawned, owner, properties }) {
    const above = this.node(parentId);
    const whole = above ? path.slice(this.path(above).length + 1) : path;
    // The server shortens a very long path.
    const label = path.startsWith("…") ? (name ?? path) : whole;
    const node = { id, parent: above ? parentId : null, label, spawned, owner, properties };
    const nodes = this.#children.get(node.parent)?.nodes ?? new Set();
    this.#children.set(node.parent, { nodes: nodes.add(node) });
    this.#nodes.set(id, node);
    this.shape++;
  }

  #remove(node) {
    if (!node) return;
    const { nodes } = this.#children.get(node.parent);
    nodes.delete(node);
    if (nodes.size > 0) this.#children.set(node.parent, { nodes });
    else this.#children.delete(node.parent);
    this.#nodes.delete(node.id);
    this.shape++;
  }
}
