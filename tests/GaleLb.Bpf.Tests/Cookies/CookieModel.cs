using System.Buffers.Binary;
using System.Net;
using System.Numerics;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Cookies;

/// <summary>A second implementation of the cookie of docs/internals/syn-cookies.md, over bytes.</summary>
internal static class CookieModel
{
    public static uint Make(GaleCookieSecret secret, uint period, IPEndPoint client, IPEndPoint service, uint first, uint options)
    {
        uint last = (period << 4) | options;
        byte[] message =
        [
            .. client.Address.GetAddressBytes(), .. service.Address.GetAddressBytes(), (byte)(client.Port >> 8), (byte)client.Port,
            (byte)(service.Port >> 8), (byte)service.Port, (byte)last, (byte)(last >> 8), (byte)(last >> 16),
        ];
        return (((uint)SipHash(secret, message) + first) << 4) | options;
    }

    public static ulong SipHash(GaleCookieSecret key, byte[] message)
    {
        ulong[] v =
            [key.Low ^ 0x736f6d6570736575, key.High ^ 0x646f72616e646f6d, key.Low ^ 0x6c7967656e657261, key.High ^ 0x7465646279746573];
        byte[] padded = [.. message, .. new byte[7 - (message.Length % 8)], (byte)message.Length];
        foreach (ulong word in padded.Chunk(8).Select(bytes => BinaryPrimitives.ReadUInt64LittleEndian(bytes)))
        {
            v[3] ^= word;
            Rounds(2);
            v[0] ^= word;
        }

        v[2] ^= 0xff;
        Rounds(4);
        return v[0] ^ v[1] ^ v[2] ^ v[3];

        void Rounds(int count)
        {
            for (int round = 0; round < count; round++)
            {
                Mix(0, 1, 13, 32);
                Mix(2, 3, 16, 0);
                Mix(0, 3, 21, 0);
                Mix(2, 1, 17, 32);
            }
        }

        void Mix(int sum, int other, int otherBits, int sumBits)
        {
            v[sum] += v[other];
            v[other] = BitOperations.RotateLeft(v[other], otherBits) ^ v[sum];
            v[sum] = BitOperations.RotateLeft(v[sum], sumBits);
        }
    }
}
