"""CRC-32C in plain Python, for read_segments.py."""


def crc_table():
    """The remainder of each byte, reflected."""
    table = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        table.append(value)
    return table


# Long parts are cut into lanes that go through the table side by side, a byte of each a step.
LANE = 512
# Fewer lanes are slower than one byte at a time.
FEWEST_LANES = 16
TABLE = crc_table()
PLANES = [bytes(value >> shift & 255 for value in TABLE) for shift in (0, 8, 16, 24)]


def step(value, data):
    for byte in data:
        value = TABLE[(value ^ byte) & 255] ^ value >> 8
    return value


# What a lane of zeros makes of each byte of the remainder before it.
AHEAD = [[step(byte << shift, bytes(LANE)) for byte in range(256)] for shift in (0, 8, 16, 24)]


def both(left, right):
    """The exclusive or of two equally long byte strings."""
    number = int.from_bytes(left, "little") ^ int.from_bytes(right, "little")
    return number.to_bytes(len(left), "little")


def crc32c(*parts):
    value = 0xFFFFFFFF
    for part in parts:
        whole = len(part) // LANE * LANE if len(part) >= FEWEST_LANES * LANE else 0
        state = [bytes(whole // LANE)] * 4
        for place in range(LANE if whole else 0):
            index = both(state[0], part[place:whole:LANE])
            state = [
                both(state[1], index.translate(PLANES[0])),
                both(state[2], index.translate(PLANES[1])),
                both(state[3], index.translate(PLANES[2])),
                index.translate(PLANES[3]),
            ]
        for low, second, third, high in zip(*state):
            value = (
                AHEAD[0][value & 255]
                ^ AHEAD[1][value >> 8 & 255]
                ^ AHEAD[2][value >> 16 & 255]
                ^ AHEAD[3][value >> 24]
                ^ (low | second << 8 | third << 16 | high << 24)
            )
        value = step(value, part[whole:])
    return value ^ 0xFFFFFFFF
