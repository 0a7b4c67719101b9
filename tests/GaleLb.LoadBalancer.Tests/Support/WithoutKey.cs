using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Platform.Credentials;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Creates the access rules of a replica that has no cluster key.</summary>
internal static class WithoutKey
{
    public const string Local = LocalToken.Prefix + "present";

    public static ApiAccess Api(ApiTokens? tokens, bool mutualTls, Refusals refusals, ReplicaFacts? facts = null)
    {
        facts ??= Given.NewFacts();
        return new(tokens, mutualTls, refusals)
        {
            Tokens = null,
            Logged = null,
            Callers = null,
            Local = tokens is null ? Local : null,
            Former = facts.FormerAccesses,
            Hosts = new("lb-1", ["10.98.2.1\tlb-1.example lb-1 # other.example", "10.98.2.2 lb-2.example"]),
            Store = facts.Store,
        };
    }

    public static NodeAccess Nodes(IReadOnlyCollection<IPNetwork>? allowed, IEnumerable<string>? tokens, Refusals refusals) =>
        new(allowed, tokens, refusals) { Tokens = null, Callers = null };

    /// <summary>Creates a module that admits nodes in 10.98.0.0/16, and has no files.</summary>
    public static SecurityModule Module(ReplicaIdentity identity, ReplicaFacts facts)
    {
        LoadBalancerSecurityOptions options = new() { AllowedNodes = [IPNetwork.Parse("10.98.0.0/16")] };
        return new(options, "/nonexistent", identity, LocalInterface.None, facts, new ManualTime(), NullLoggerFactory.Instance);
    }
}
