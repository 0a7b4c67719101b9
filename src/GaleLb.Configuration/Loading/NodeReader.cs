using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.State.Nodes;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts a parsed node.toml to options, and checks rules between keys.</summary>
internal static class NodeReader
{
    /// <summary>The maximum that replicas accept in a heartbeat.</summary>
    private const int ServicesMax = 512;

    /// <summary>Returns null if there are errors.</summary>
    public static NodeOptions? Read(TomlTable root, ConfigurationReport report)
    {
        FileSections file = new(root, NodeSchema.Sections, report);
        SectionValues loadBalancer = file.Read(NodeSchema.LoadBalancer.Section);
        SectionValues node = file.Read(NodeSchema.Node.Section);
        SectionValues check = file.Read(NodeSchema.HealthCheck.Section);
        SectionValues load = file.Read(NodeSchema.Load.Section);
        SectionValues forwarding = file.Read(NodeSchema.Forwarding.Section);
        SectionValues security = file.Read(NodeSchema.Security.Section);

        if (node.Get(NodeSchema.Node.Services).Length > ServicesMax)
        {
            node.Error(NodeSchema.Node.Services,
                $"names {node.Get(NodeSchema.Node.Services).Length} services; expected at most {ServicesMax}, or none for all");
        }

        if (node.Get(NodeSchema.Node.Ip) is { } ip && SecondReport.Check(ip, node.Get(NodeSchema.Node.SecondIp).Address) is { } wrong)
        {
            node.Error(NodeSchema.Node.SecondIp, wrong.Message);
        }

        CheckHealthCheck(check);
        CheckOneOf(load, "http and exec", NodeSchema.Load.Http, NodeSchema.Load.Exec);
        CheckForwarding(forwarding, loadBalancer);
        SecurityRules.CheckCertificates(
            security, NodeSchema.Security.Ca, NodeSchema.Security.Certificate, NodeSchema.Security.PrivateKey);
        return report.HasErrors
            ? null
            : new NodeOptions(
                loadBalancer.Get(NodeSchema.LoadBalancer.Addresses),
                NodeSchema.Node.Section.Fill(new(), node),
                NodeSchema.HealthCheck.Section.Fill(new(), check),
                NodeSchema.Forwarding.Section.Fill(new(), forwarding),
                NodeSchema.Security.Section.Fill(new(), security))
            {
                Load = NodeSchema.Load.Section.Fill(new(), load),
            };
    }

    private static void CheckOneOf(SectionValues section, string expected, params ConfigurationKey[] keys)
    {
        ConfigurationKey[] given = [.. keys.Where(section.IsGiven)];
        foreach (ConfigurationKey second in given.Skip(1))
        {
            section.Error(second, $"cannot be combined with {given[0].Name}; expected one of {expected}");
        }
    }

    private static void CheckHealthCheck(SectionValues check) =>
        CheckOneOf(check, "tcp, http, exec, unit and process", NodeSchema.HealthCheck.Tcp, NodeSchema.HealthCheck.Http,
            NodeSchema.HealthCheck.Exec, NodeSchema.HealthCheck.Unit, NodeSchema.HealthCheck.Process);

    private static void CheckForwarding(SectionValues forwarding, SectionValues loadBalancer)
    {
        ConfigurationKey<ImmutableArray<IPAddress>> key = NodeSchema.Forwarding.Addresses;
        ImmutableArray<IPAddress> addresses = forwarding.Get(key);
        for (int i = 0; i < addresses.Length; i++)
        {
            // A node with a replica's address would send its heartbeats to itself.
            if (loadBalancer.Get(NodeSchema.LoadBalancer.Addresses).Any(a => addresses[i].Equals(a.Ip)))
            {
                forwarding.Error(key, i,
                    $"{addresses[i]} is a replica's address ({loadBalancer.PathOf(NodeSchema.LoadBalancer.Addresses)}); "
                    + "expected a service address");
            }
        }

        ConfigurationKey<NodeForwardingMode> mode = NodeSchema.Forwarding.Mode;
        if (addresses.Length > 0 && !forwarding.IsWrong(mode) && forwarding.Get(mode) == NodeForwardingMode.None)
        {
            forwarding.Warn(key, "is not used, because mode is \"none\"");
        }

        ConfigurationKey decapsulation = NodeSchema.Forwarding.Decapsulation;
        if (forwarding.IsGiven(decapsulation) && !forwarding.IsWrong(mode) && forwarding.Get(mode) != NodeForwardingMode.L3)
        {
            forwarding.Warn(decapsulation, "is not used, because mode is not \"l3\"");
        }
    }
}
