using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace GaleLb.Cli.Setup;

/// <summary>The machine on which this process runs.</summary>
internal sealed class ThisMachine(TimeProvider time) : IMachine
{
    public string Root => "";

    public bool IsPrivileged => Environment.IsPrivilegedProcess;

    public IReadOnlyList<InterfaceIp> ReadAddresses() =>
    [
        .. from link in NetworkInterface.GetAllNetworkInterfaces()
           from own in link.GetIPProperties().UnicastAddresses
           where !IPAddress.IsLoopback(own.Address) && !own.Address.IsIPv6LinkLocal
           where own.PrefixLength < own.Address.GetAddressBytes().Length * 8
           select new InterfaceIp(link.Name, own.Address, own.PrefixLength),
    ];

    public IPAddress? FindAddressTowards(IPAddress other)
    {
        try
        {
            // Connecting a UDP socket only chooses a route, and sends nothing.
            using Socket socket = new(other.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(other, port: 9);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    public bool IsPortFree(int port) => !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(at => at.Port == port);

    public async Task<string?> FindOwnerAsync(string link, IPAddress address, CancellationToken cancellation)
    {
        try
        {
            NetworkInterface found = NetworkInterface.GetAllNetworkInterfaces().First(one => one.Name == link);
            return await NeighbourProbe.AskAsync(found, address, time, cancellation);
        }
        catch (SocketException error)
        {
            throw new IOException($"{link}: cannot ask whether a machine has {address}: {error.Message}", error);
        }
    }

    public async Task<string?> RunAsync(string program, string[] arguments, CancellationToken cancellation)
    {
        try
        {
            ProcessStartInfo start = new(program, arguments)
            {
                UseShellExecute = false,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            using Process process = Process.Start(start)!;
            string[] printed = await Task.WhenAll(
                process.StandardError.ReadToEndAsync(cancellation), process.StandardOutput.ReadToEndAsync(cancellation));
            await process.WaitForExitAsync(cancellation);
            return process.ExitCode == 0 ? null : $"{program} ended with exit code {process.ExitCode}: {printed[0].Trim()}";
        }
        catch (Win32Exception)
        {
            return $"{program} cannot be started";
        }
    }

    public Uri ApiAt(int port) => new($"http://127.0.0.1:{port}");
}
