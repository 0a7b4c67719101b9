using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>The key of service_members: a position in the list of a service's nodes, and the id of its first address.</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct MemberKey(ushort Position, ServiceId Service);
