/* civil.h - Converts between Gregorian dates and days since 1970-01-01. Pure and thread-safe. */
#ifndef KTH_NODE_CRON_CIVIL_H
#define KTH_NODE_CRON_CIVIL_H

#include <stdint.h>

#define CIVIL_DAY_SECONDS 86400

struct civil_date {
    int32_t year;
    uint8_t month; /* 1 to 12 */
    uint8_t day;   /* 1 to 31 */
};

/* Returns the day number of @date, whose month and day must be in range. */
int64_t civil_days(struct civil_date date);

/* Returns the date of a day number, which must be in year 1 or later. */
struct civil_date civil_date_of(int64_t days);

bool civil_is_leap(int32_t year);
uint8_t civil_month_days(int32_t year, uint8_t month);

/* Returns the day of the week, from 0 (Sunday) to 6 (Saturday). */
uint8_t civil_weekday(int64_t days);

/* Divides and rounds toward negative infinity. @divisor must be positive. */
int64_t civil_floor_div(int64_t number, int64_t divisor);

#endif
