using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl services</c>: shows the services.</summary>
internal static class ServicesCommand
{
    public static Command Create(GlobalOptions globals) =>
        globals.Show("services", "Show or change services", CliJson.Default.ServicesDocument, Write);

    private static void Write(ServicesDocument services, ApiCall call)
    {
        if (services.Services.Count == 0)
        {
            call.Output.WriteLine("no services");
            return;
        }

        TextTable table = call.IsWide
            ? new(
                "SERVICE", "ADDRESSES", "#PORT", "PROTOCOL", "FORWARDING", "#NODES", "#TARGET", "SCHEDULER", "HASH", "PROXY", "ALLOW",
                "#CHANGED AT")
            : new("SERVICE", "ADDRESSES", "#PORT", "PROTOCOL", "FORWARDING", "#NODES");
        foreach (ServiceDocument s in services.Services)
        {
            Cell nodes = new($"{s.Nodes}", s.Nodes > 0 ? Tone.Good : Tone.Bad);
            string addresses = s.Addresses.Count == 0 ? "self" : string.Join(",", s.Addresses);
            Cell[] cells =
                [s.Name, addresses, ShownPorts.Of(s).ToString(), s.Protocol, s.Forwarding, nodes];
            table.Add(call.IsWide ? [.. cells, .. WideCells(s)] : cells);
        }

        table.Write(call.Output);
        foreach (ServiceDocument s in services.Services.Where(s => s.Checking))
        {
            string state = s.ChangeHeld
                ? "no node passes the new check, port or list of nodes; the service keeps the former ones until one does"
                : "the service is new or changed, and waits for the checks of its nodes";
            call.Output.WriteLine($"{s.Name}: {state}", Tone.Attention);
        }

        foreach (ServiceDocument s in services.Services.Where(s => s.Chosen is not null))
        {
            call.Output.WriteLine($"{s.Name}: {s.Chosen} is the {(s.Scheduler == "first" ? "node" : "backup node")} in use");
        }

        foreach (ServiceDocument s in services.Services.Where(s => s.OnBackup))
        {
            call.Output.WriteLine($"{s.Name}: backup nodes get connections, because fewer than {s.MinNodes} others can", Tone.Attention);
        }

        foreach (ServiceDocument s in services.Services.Where(s => s.Warning is not null))
        {
            call.Output.WriteLine($"{s.Name}: {s.Warning}", Tone.Attention);
        }
    }

    private static Cell[] WideCells(ServiceDocument s)
    {
        string allowed = s.Allow switch
        {
            [] => "all",
            [var network] => network,
            _ => $"{s.Allow.Count} networks",
        };
        string hash = s switch
        {
            { PerDatagram: true } => "per_datagram",
            { Persistence: not (null or "0s") } => $"{s.Hash},persistence={s.Persistence}",
            _ => s.Hash,
        };
        return [$"{s.TargetPort}", s.Scheduler, hash, s.ProxyProtocol ? "on" : "off", allowed, $"{s.Index}"];
    }
}
