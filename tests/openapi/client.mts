/** Manages a service through a client whose types are generated from the OpenAPI document. OpenApiTests compiles and runs it. */
import createClient from "openapi-fetch";
import type { components, paths } from "./generated.js";

type ServiceRequest = components["schemas"]["ServiceRequest"];
declare const process: { argv: string[] };

const [baseUrl, token] = process.argv.slice(2);
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const path = { name: "shop" };

/** Prints the result of a write request, and then the service. Returns its ETag. */
async function show(step: string, { data, error }: { data?: { outcome: string }; error?: { status: number } }) {
  const { data: service, response } = await client.GET("/api/v1/services/{name}", { params: { path } });
  const keys = service && {
    allow: service.allow,
    scheduler: service.scheduler,
    path: service.check?.path,
    connections: service.policy?.client_limits?.connections,
    nodes: service.policy?.nodes.map((node) => node.name),
  };
  console.log(step, data?.outcome ?? error?.status, JSON.stringify(keys) ?? response.status);
  return response.headers.get("ETag") ?? undefined;
}

const replace = (body: ServiceRequest, tag?: string) =>
  client.PUT("/api/v1/services/{name}", { params: { path, header: { "If-Match": tag } }, body });

const shop: ServiceRequest = {
  name: "shop",
  port: 81,
  allow: ["10.8.0.0/16"],
  scheduler: "round_robin",
  check: { type: "http", path: "/up" },
  client_limits: { connections: 10 },
  nodes: [{ name: "a" }],
};

await show("try", await client.POST("/api/v1/services", { params: { query: { dry_run: true } }, body: shop }));
const first = await show("add", await client.POST("/api/v1/services", { body: shop }));
const second = await show("keep", await replace({ port: 81, slow_start: "10s" }, first));
await show("outdated", await replace({ port: 81, allow: [] }, first));
await show("reset", await replace({ port: 81, allow: [], check: {}, client_limits: {} }, second));
await show("replace", await replace({ port: 81 }));
await show("remove", await client.DELETE("/api/v1/services/{name}", { params: { path } }));
