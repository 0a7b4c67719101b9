using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// A certificate authority for the cluster and the certificates that it issued with galectl certs. Also the files in the configurations,
/// which a test can replace like an operator.
/// </summary>
public sealed class Credentials
{
    public const string WriteToken = "may-give-orders";
    public const string ReadToken = "may-read";
    public const string Operator = "operator";
    private const string NodeToken = "is-a-node";
    private readonly string _directory;
    private readonly IReadOnlyList<(string Name, string Address)> _owners;

    private Credentials(string directory, IReadOnlyList<(string Name, string Address)> owners) =>
        (_directory, _owners) = (directory, owners);

    /// <summary>The authority that issued the certificates in use.</summary>
    public string Authority { get; private set; } = "first";

    /// <summary>Creates the first authority, certificates for the replicas, the nodes and an operator, and tokens.</summary>
    public static async Task<Credentials> CreateAsync(string directory, IEnumerable<int> nodes)
    {
        Credentials made = new(directory,
            [.. Cluster.AllReplicas.Select(replica => ($"lb-{replica}", $"{Topology.PrivateAddress(replica)}")),
            .. nodes.Select(node => ($"node-{node}", $"{Topology.NodeAddress(node)}")),
            (Operator, $"{Topology.NodeAddress(Topology.Nodes)}")]);
        Directory.CreateDirectory(made.InUse(""));
        await File.WriteAllTextAsync(made.InUse("api-tokens"), $"order {WriteToken}\nread {ReadToken}\n");
        await File.WriteAllTextAsync(made.InUse("node-token"), NodeToken + "\n");
        await File.WriteAllTextAsync(made.WriteTokenFile, WriteToken + "\n");
        await made.FoundAuthorityAsync(made.Authority);
        made.Use(made.Authority);
        made.Believe(made.Authority);
        return made;
    }

    /// <summary>Creates another authority with certificates for all processes. They are not used or trusted yet.</summary>
    public async Task FoundAuthorityAsync(string authority)
    {
        await GalectlAsync("certs", "init", Of(authority), "--name", authority);
        foreach (var (name, address) in _owners)
        {
            await GalectlAsync("certs", "issue", Of(authority), name, "--ip", address);
        }
    }

    /// <summary>Replaces the certificates and keys of all processes with those of this authority.</summary>
    public void Use(string authority)
    {
        Authority = authority;
        foreach (var file in _owners.Where(owner => owner.Name != Operator)
            .SelectMany(owner => new[] { $"{owner.Name}.pem", $"{owner.Name}-key.pem" }))
        {
            Put(file, File.ReadAllText(Path.Combine(Of(authority), file)));
        }
    }

    /// <summary>Sets the trusted authorities. All processes trust only these after they have read the file again.</summary>
    public void Believe(params IEnumerable<string> authorities) =>
        Put("ca.pem", string.Concat(authorities.Select(authority => File.ReadAllText(Path.Combine(Of(authority), "ca.pem")))));

    /// <summary>Returns the last part of a replica's configuration.</summary>
    public string OfReplica(int replica) => Section($"lb-{replica}", $"api_token_file = \"{InUse("api-tokens")}\"\n");

    /// <summary>Returns the last part of a node's configuration.</summary>
    public string OfNode(int node) => Section($"node-{node}", "");

    /// <summary>Gives a further node a certificate unless it has one, and returns the last part of its configuration.</summary>
    public async Task<string> IssueForNodeAsync(string name, IPAddress address)
    {
        if (!File.Exists(InUse($"{name}.pem")))
        {
            await GalectlAsync("certs", "issue", Of(Authority), name, "--ip", $"{address}");
            Array.ForEach([$"{name}.pem", $"{name}-key.pem"], file => File.Copy(Path.Combine(Of(Authority), file), InUse(file)));
        }

        return Section(name, "");
    }

    /// <summary>A file with <see cref="WriteToken"/>, for galectl.</summary>
    public string WriteTokenFile => InUse("order-token");

    /// <summary>Returns the options with which galectl calls as the operator.</summary>
    public string[] OperatorOptions(int replica) =>
        ["--api", $"https://{Topology.PrivateAddress(replica)}:{Topology.ApiPort}", "--ca", Path.Combine(Of(Authority), "ca.pem"),
        "--cert", Path.Combine(Of(Authority), $"{Operator}.pem"), "--key", Path.Combine(Of(Authority), $"{Operator}-key.pem")];

    /// <summary>
    /// Returns the TLS options of a caller. It trusts the current ca.pem of the cluster, and uses the certificate with this name from an
    /// authority, or none.
    /// </summary>
    public SslClientAuthenticationOptions Caller(string? authority = null, string name = Operator)
    {
        X509Certificate2Collection believed = [];
        believed.ImportFromPemFile(InUse("ca.pem"));
        var certificate = authority is null
            ? null
            : X509Certificate2.CreateFromPemFile(
                Path.Combine(Of(authority), $"{name}.pem"), Path.Combine(Of(authority), $"{name}-key.pem"));
        return new()
        {
            ClientCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
            RemoteCertificateValidationCallback = (_, shown, _, errors) =>
            {
                using X509Chain chain = new();
                chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
                chain.ChainPolicy.CustomTrustStore.AddRange(believed);
                chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
                return !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) && shown is X509Certificate2 leaf
                    && chain.Build(leaf);
            },
        };
    }

    private string Section(string name, string more) =>
        $"\n[security]\nca = \"{InUse("ca.pem")}\"\ncertificate = \"{InUse($"{name}.pem")}\"\nkey = \"{InUse($"{name}-key.pem")}\"\n"
        + $"node_token_file = \"{InUse("node-token")}\"\n{more}";

    private void Put(string file, string text)
    {
        var next = InUse(file) + ".next";
        File.WriteAllText(next, text);
        File.Move(next, InUse(file), overwrite: true);
    }

    private string InUse(string file) => Path.Combine(_directory, "in-use", file);

    private string Of(string authority) => Path.Combine(_directory, authority);

    private static Task<string> GalectlAsync(params string[] arguments) => Command.SucceedAsync(Repository.Binary("galectl"), arguments);
}
